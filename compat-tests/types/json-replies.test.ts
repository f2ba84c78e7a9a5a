// No Redis with the JSON module judges here. The replies follow its manual and its public tests.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RingCluster } from '../harness/servers.js';

const NO_KEY = "-ERR could not perform this operation on a key that doesn't exist";

/** Each line has a command without `JSON.`, and its reply without line breaks and the lengths of strings. */
const RESP2: Readonly<Record<string, string>> = {
  'SET replaces matches, and adds only a member of an existing object': `
    SET k $.a 1 => -ERR new objects must be created at the root
    SET k $ {} XX => $-1
    SET k . {"a":[1],"o":{"a":2}} NX => +OK
    SET k $ 1 NX => $-1
    SET k $ 1 NX XX => -ERR syntax error
    SET k $.b 1 XX => $-1
    SET k $.a 1 NX => $-1
    SET k $.x.y 1 => $-1
    SET k $..z 1 => -ERR wrong static path
    SET k $.a[1] 1 => -ERR array index out of range
    SET k $.a oops => -expected value at line 1 column 1
    SET k $..a [0.50] FPHA fp32 => +OK
    SET k $.o.a[-1] null => +OK
    SET k __proto__ 1.0 => +OK
    GET k => {"a":[0.5],"o":{"a":[null]},"__proto__":1.0}`,
  'FPHA rounds the numbers of arrays to its type': `
    SET k $ {"n":0.123456789,"v":[[1,4e3,0.123456789],[65504,-0.3,6e-8],["a",1]]} FPHA fp16 => +OK
    GET k => {"n":0.123456789,"v":[[1.0,4000.0,0.1235],[65504.0,-0.3,6e-8],["a",1]]}
    SET k $.v [0.123456789,257] FPHA BF16 => +OK
    GET k .v => [0.1235,256.0]
    SET k $.v [0.123456789] XX FPHA FP32 => +OK
    GET k .v => [0.12345679]
    SET k $.v [0.123456789,1] FPHA FP64 => +OK
    SET k $.v [1.5,70000.0] FPHA FP16 => -value out of range for F16 at line 1 column 13
    SET k $ [1.5,1e39] FPHA FP32 => -value out of range for F32 at line 1 column 10
    SET k $ [1.5,1e39] FPHA BF16 => -value out of range for BF16 at line 1 column 10
    SET k $ [1] FPHA FP8 => -ERR invalid FPHA type
    GET k .v => [0.123456789,1.0]`,
  'GET and MGET answer a legacy path with one value': `
    GET k $ => $-1
    SET k $ {"a":null,"o":{"a":[]}} => +OK
    GET k $ => [{"a":null,"o":{"a":[]}}]
    GET k NOESCAPE ..a => null
    GET k .z => -ERR Path does not exist
    GET k a .o => {"a":null,".o":{"a":[]}}
    GET k ..a $.z => {"..a":[null,[]],"$.z":[]}
    GET k INDENT > $.o newline / SPACE _ => [/>{/>>"a":_[]/>}/]
    GET k FORMAT EXPAND => -ERR FORMAT argument is not supported on RESP2
    GET text => -Existing key has wrong Redis type
    SET text $ 1 => -Existing key has wrong Redis type
    MGET k text none .a => *3 null $-1 $-1
    MGET k .z => *1 $-1
    MGET k $.z => *1 []`,
  'MSET writes nothing after an error': `
    MSET k $ {"a":[1]} j $ 2 => +OK
    MSET j $ 3 k $.a [ => -EOF while parsing a list at line 1 column 1
    MSET j $ 3 none $.a 1 => -ERR new objects must be created at the root
    MSET j $ 3 k => -ERR wrong number of arguments for 'json.mset' command
    MSET k $.a 0 k $.a[0] 5 k $.b 6 => +OK
    MGET k j $ => *2 [{"a":0,"b":6}] [2]`,
  'MERGE patches inner matches first, and fills a gap with the last member': `
    MERGE k $ {"x":1,"y":{"y":2},"z":3} => +OK
    MERGE k $ {"x":null,"n":{"gone":null}} => +OK
    MERGE k $..y {"p":[null]} => +OK
    MERGE k $.q 4 => +OK
    GET k => {"z":3,"y":{"y":{"p":[null]},"p":[null]},"n":{},"q":4}`,
  'DEL counts each outermost value once, and removes an emptied key': `
    DEL k => :0
    SET k $ {"a":{"a":1},"l":[0,1,2,3],"z":{"a":2}} => +OK
    DEL k $..a => :2
    FORGET k $.l[2,0,2] => :2
    DEL k .none => :0
    GET k => {"z":{},"l":[1,3]}
    DEL k $.* => :2
    GET k => $-1`,
  'CLEAR, TOGGLE and STRAPPEND change only values of their type': `
    CLEAR k => ${NO_KEY}
    SET k $ [true,"a",1.5,[1],{}] => +OK
    CLEAR k $.* => :2
    TOGGLE k $[:2] => *2 :0 $-1
    TOGGLE k [0] => true
    TOGGLE k [1] => -ERR Path does not exist or not a bool
    STRAPPEND k $[:2] "\\n" => *2 $-1 :2
    STRAPPEND k [1] 5 => -WRONGTYPE wrong type of path value - expected string
    STRAPPEND k "b" => -ERR Path does not exist or not a string
    GET k => [true,"a\\n",0,[],{}]`,
  'arithmetic keeps integers exact and floats floats': `
    SET k $ {"i":1,"f":1.5,"s":"","big":9223372036854775805} => +OK
    NUMINCRBY k $.* 2 => [3,3.5,null,9223372036854775807]
    NUMINCRBY k $.* 1 => -ERR numeric overflow
    NUMMULTBY k $["i","f"] 2 => [6,7.0]
    NUMPOWBY k .i 2 => 36
    NUMPOWBY k .i 99999999999 => -ERR numeric overflow
    NUMMULTBY k .f 1e308 => -ERR result is not a number
    NUMINCRBY k .i 1.0 => 37.0
    NUMINCRBY k .i true => -bad input number
    NUMINCRBY k .s 1 => -ERR Path does not exist or does not contains a number`,
  'array commands count negative indexes from the end': `
    SET k $ {"a":[1],"b":0,"c":[]} => +OK
    ARRAPPEND k $.* [2] 1.0 => *3 :3 $-1 :2
    ARRINSERT k .* -1 null => :3
    ARRINSERT k $.* 4 0 => -ERR index out of bounds
    ARRINDEX k $.* 1 => *3 :0 $-1 :-1
    ARRINDEX k .a [2] -3 0 => :1
    ARRINDEX k .a 1.0 0 -1 => :-1
    ARRTRIM k $.* 2 99 => *3 :2 $-1 :1
    ARRPOP k $.* -99 => *3 null $-1 1.0
    ARRPOP k .c => $-1
    ARRPOP k => -ERR Path does not exist or not an array
    ARRTRIM k .a x 1 => -Couldn't parse as integer
    ARRAPPEND k .a ${'['.repeat(126)}${']'.repeat(126)} => -ERR recursion limit exceeded
    GET k => {"a":[1.0],"b":0,"c":[]}
    ARRAPPEND k .a ${'['.repeat(125)}${']'.repeat(125)} => :2`,
  'array commands move an index that is out of range to the nearest element': `
    SET k $ [[1,2,3],[1,2,3],[1,2,3]] => +OK
    ARRINDEX k [0] 3 99 => :2
    ARRPOP k [0] 99 => 3
    ARRTRIM k [1] -99 -99 => :1
    ARRTRIM k [2] 3 99 => :0
    ARRINSERT k [0] -3 0 => -ERR index out of bounds
    GET k => [[1,2],[1],[]]`,
  'DEL with != keeps an element that has the value among others': `
    SET k $ [{"tags":["keep","x"]},{"tags":["x"]},{}] => +OK
    DEL k $[?(@.tags[*]!="keep")] => :2
    GET k => [{"tags":["keep","x"]}]`,
  'reads differ in their answers to a missing key or path': `
    ARRLEN k => $-1
    ARRLEN k $ => ${NO_KEY}
    DEBUG MEMORY k => :0
    SET k $ {"s":"\\u00e9","l":[1,2.5,true,null]} => +OK
    TYPE k $..* => *6 string array integer number boolean null
    TYPE k .z => $-1
    STRLEN k $.* => *2 :2 $-1
    STRLEN k .z => -ERR Path does not exist
    ARRLEN k .l => :4
    OBJLEN k $ => *1 :2
    OBJLEN k .l => -WRONGTYPE wrong type of path value - expected object
    OBJKEYS k $ => *1 *2 s l
    OBJKEYS k .z => $-1
    RESP k => *5 +{ s \xc3\xa9 l *5 +[ :1 2.5 +true $-1
    DEBUG MEMORY k $.* => *2 :4 :17`,
};

const RESP3 = `
  TYPE k => *1 _
  SET k $ {"i":1,"f":0.5,"l":[true,{}]} => +OK
  TYPE k => *1 object
  TYPE k $.i => *1 *1 integer
  NUMINCRBY k $.* 1 => *3 :2 ,1.5 _
  NUMMULTBY k .i 2 => *1 :4
  GET k $.i => [4]
  GET k FORMAT EXPAND => *1 *1 %3 i :4 f ,1.5 l *2 #t %0
  GET k FORMAT EXPAND1 $.i $.l => *2 *1 :4 *1 [true,{}]
  ARRPOP k $.l => *1 {}
  ARRPOP k FORMAT EXPAND $.l => *1 #t`;

let cluster: RingCluster;
beforeAll(async () => {
  cluster = await RingCluster.start(1);
});
afterAll(() => cluster?.stop());

async function play(story: string, resp: string): Promise<void> {
  const connection = await cluster.nodes[0].connect();
  await connection.pipeline([['HELLO', resp], ['FLUSHALL'], ['SET', 'text', '1']]);
  const lines = story.trim().split(/\n */);
  const commands = lines.map((line) => line.split(' => ')[0]);
  const replies = await connection.pipeline(commands.map((command) => `JSON.${command}`.split(' ')));
  connection.close();
  const shown = replies.map((reply) =>
    reply
      .replace(/\$\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trim(),
  );
  expect(commands.map((command, i) => `${command} => ${shown[i]}`)).toEqual(lines);
}

it.each(Object.entries(RESP2))('%s', (_, story) => play(story, '2'));

it('RESP3 has lists of numbers and of types', () => play(RESP3, '3'));
