;; The inner product of two codes of `points.ts`, which has the same loop in plain JavaScript.
(module
  (import "points" "memory" (memory 1))

  ;; Each code has $width signed bytes, a multiple of 16.
  (func (export "product") (param $a i32) (param $b i32) (param $width i32) (result i32)
    (local $sums v128)
    (loop $blocks
      (local.set $sums (i32x4.add (local.get $sums) (i32x4.add
        (i32x4.dot_i16x8_s (v128.load8x8_s (local.get $a)) (v128.load8x8_s (local.get $b)))
        (i32x4.dot_i16x8_s (v128.load8x8_s offset=8 (local.get $a)) (v128.load8x8_s offset=8 (local.get $b))))))
      (local.set $a (i32.add (local.get $a) (i32.const 16)))
      (local.set $b (i32.add (local.get $b) (i32.const 16)))
      (br_if $blocks (local.tee $width (i32.sub (local.get $width) (i32.const 16)))))
    (i32.add
      (i32.add (i32x4.extract_lane 0 (local.get $sums)) (i32x4.extract_lane 1 (local.get $sums)))
      (i32.add (i32x4.extract_lane 2 (local.get $sums)) (i32x4.extract_lane 3 (local.get $sums))))))
