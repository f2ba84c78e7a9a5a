;; Loops over the bytes of bitmaps, in words of 64 bits. They use no vector instructions, because the default
;; processor of some virtual machines has none that WebAssembly accepts.
;;
;; A loop takes whole words, or blocks of 32 bytes, and at least one. `bit-loops.ts` pads the last block, and
;; decides what lies where in the memory.
(module
  (memory (export "memory") 4 4)

  ;; Counts the bits that are 1, in the bytes from 0 up to $end.
  (func (export "count") (param $end i32) (result i32)
    (local $at i32) (local $sum i64)
    (loop $blocks
      (local.set $sum (i64.add (local.get $sum)
        (i64.add
          (i64.add
            (i64.popcnt (i64.load offset=0 (local.get $at)))
            (i64.popcnt (i64.load offset=8 (local.get $at))))
          (i64.add
            (i64.popcnt (i64.load offset=16 (local.get $at)))
            (i64.popcnt (i64.load offset=24 (local.get $at)))))))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $blocks (i32.lt_u (local.get $at) (local.get $end))))
    (i32.wrap_i64 (local.get $sum)))

  ;; Returns the offset of the first block before $end that has a bit other than $bit, or -1.
  (func (export "skip") (param $bit i32) (param $end i32) (result i32)
    (local $at i32) (local $same i64)
    (local.set $same (i64.sub (i64.const 0) (i64.extend_i32_u (local.get $bit))))
    (loop $blocks
      (if (i64.ne (i64.const 0)
            (i64.or
              (i64.or
                (i64.xor (local.get $same) (i64.load offset=0 (local.get $at)))
                (i64.xor (local.get $same) (i64.load offset=8 (local.get $at))))
              (i64.or
                (i64.xor (local.get $same) (i64.load offset=16 (local.get $at)))
                (i64.xor (local.get $same) (i64.load offset=24 (local.get $at))))))
        (then (return (local.get $at))))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $blocks (i32.lt_u (local.get $at) (local.get $end))))
    (i32.const -1))

  ;; The other functions combine $bytes bytes at $a with those at $b, and write the result at $to.

  (func (export "and") (param $to i32) (param $a i32) (param $b i32) (param $bytes i32)
    (local $at i32)
    (loop $words
      (i64.store (i32.add (local.get $to) (local.get $at))
        (i64.and
          (i64.load (i32.add (local.get $a) (local.get $at)))
          (i64.load (i32.add (local.get $b) (local.get $at)))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br_if $words (i32.lt_u (local.get $at) (local.get $bytes)))))

  (func (export "or") (param $to i32) (param $a i32) (param $b i32) (param $bytes i32)
    (local $at i32)
    (loop $words
      (i64.store (i32.add (local.get $to) (local.get $at))
        (i64.or
          (i64.load (i32.add (local.get $a) (local.get $at)))
          (i64.load (i32.add (local.get $b) (local.get $at)))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br_if $words (i32.lt_u (local.get $at) (local.get $bytes)))))

  (func (export "xor") (param $to i32) (param $a i32) (param $b i32) (param $bytes i32)
    (local $at i32)
    (loop $words
      (i64.store (i32.add (local.get $to) (local.get $at))
        (i64.xor
          (i64.load (i32.add (local.get $a) (local.get $at)))
          (i64.load (i32.add (local.get $b) (local.get $at)))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br_if $words (i32.lt_u (local.get $at) (local.get $bytes)))))

  (func (export "andNot") (param $to i32) (param $a i32) (param $b i32) (param $bytes i32)
    (local $at i32)
    (loop $words
      (i64.store (i32.add (local.get $to) (local.get $at))
        (i64.and
          (i64.load (i32.add (local.get $a) (local.get $at)))
          (i64.xor (i64.const -1) (i64.load (i32.add (local.get $b) (local.get $at))))))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br_if $words (i32.lt_u (local.get $at) (local.get $bytes))))))
