import { createFileRegistry, type DescMessage, fromBinary, fromJson, toBinary, toJson } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { describe, expect, test } from 'vitest'
import { InvalidSchemaError, type ParsedSchema, type Reference } from '../../../../src/products/registry/formats/format.ts'
import { PROTOBUF } from '../../../../src/products/registry/formats/protobuf.ts'

const ORDER = `
// An order as a shop sends it.
syntax = "proto3";
package shop.v1;
option java_package = "com.example.shop";
import "google/protobuf/timestamp.proto";
import "google/type/money.proto";
import "confluent/meta.proto";

message Order {
  string id = 1; /* a UUID */
  google.protobuf.Timestamp created_at = 2;
  repeated Line lines = 3;
  map<string, string> labels = 4;
  optional string note = 5 [(confluent.field_meta) = { tags: "PII" }];
  oneof payment {
    Card card = 6;
    string invoice = 7;
  }
  reserved 8, 10 to 12;
  reserved "total";
  message Line { string sku = 1; int32 quantity = 2; google.type.Money price = 3; }
  enum State { STATE_UNSPECIFIED = 0; PAID = 1; SHIPPED = 2 [deprecated = true]; }
  State state = 9;
}
message Card { string number = 1; }
`

const base64Of = (schema: ParsedSchema): string => schema.inFormat!('serialized')!

function parse(text: string, ...references: readonly Reference[]): ParsedSchema {
  return PROTOBUF.parse(text, references)
}

function descriptor(schema: ParsedSchema): FileDescriptorProto {
  return fromBinary(FileDescriptorProtoSchema, Buffer.from(base64Of(schema), 'base64'))
}

/** The text of a schema that other schemas import. */
function file(name: string, schema: string, ...references: readonly Reference[]): Reference {
  return { name, schema, references }
}

describe('the text of a schema', () => {
  test('has no comments, and elements of one kind together', () => {
    expect(parse(ORDER).text).toBe(`syntax = "proto3";
package shop.v1;

import "google/protobuf/timestamp.proto";
import "google/type/money.proto";
import "confluent/meta.proto";

option java_package = "com.example.shop";

message Order {
  reserved 8, 10 to 12;
  reserved "total";

  string id = 1;
  google.protobuf.Timestamp created_at = 2;
  repeated Line lines = 3;
  map<string, string> labels = 4;
  optional string note = 5 [(confluent.field_meta) = { tags: "PII" }];
  State state = 9;

  oneof payment {
    Card card = 6;
    string invoice = 7;
  }

  message Line {
    string sku = 1;
    int32 quantity = 2;
    google.type.Money price = 3;
  }
  enum State {
    STATE_UNSPECIFIED = 0;
    PAID = 1;
    SHIPPED = 2 [deprecated = true];
  }
}
message Card {
  string number = 1;
}
`)
  })

  test('has blank lines between kinds of elements alone', () => {
    const text = `syntax = "proto2";

message Empty {}
message A {
  option deprecated = true;

  optional int32 a = 1;

  extensions 10 to 20;

  message B {
    optional int32 b = 1;

    message C {}
  }
}
enum E {
  reserved 5;
  option deprecated = true;
  X = 0;
}

extend A {
  optional int32 more = 10;
}

service S {
  option deprecated = true;

  rpc Get (Empty) returns (A);
}
service T {}
`
    expect(parse(text.replace(/\s+/g, ' ')).text).toBe(text)
  })

  test('is a schema with the same text', () => {
    const schema = parse(ORDER)
    expect(parse(schema.text).text).toBe(schema.text)
    expect(parse(schema.normalizedText).normalizedText).toBe(schema.normalizedText)
    expect(parse(schema.normalizedText).text).toBe(schema.normalizedText)
  })

  test('is the same for schemas that differ in white space and comments', () => {
    const one = parse('syntax="proto3";message A{string a=1;}')
    const other = parse("// A\nsyntax = 'proto3';\n\n\nmessage A {\n\tstring /* b */ a = 1;\r\n}\n")
    expect(other.text).toBe(one.text)
  })

  test('keeps the order of messages, because records name a message by its index', () => {
    const one = parse('syntax = "proto3"; message B {} message A {}')
    const other = parse('syntax = "proto3"; message A {} message B {}')
    expect(other.normalizedText).not.toBe(one.normalizedText)
  })

  test.each([
    [
      'imports and options',
      'import "google/protobuf/any.proto"; option java_package = "a"; import "google/protobuf/api.proto"; option cc_enable_arenas = true;',
      'option cc_enable_arenas = true; option java_package = "a"; import "google/protobuf/api.proto"; import "google/protobuf/any.proto";',
    ],
    ['fields', 'message A { string a = 1; string b = 2; }', 'message A { string b = 2; string a = 1; }'],
    ['names of types', 'package p; message A { B b = 1; message B {} }', 'package p; message A { .p.A.B b = 1; message B {} }'],
    [
      'values of an option',
      'import "confluent/meta.proto"; option (confluent.file_meta).doc = "a";',
      'import "confluent/meta.proto"; option (.confluent.file_meta) = { doc: "a" };',
    ],
    ['enums', 'enum A { X = 0; Z = 2; Y = 1; } enum B { V = 0; }', 'enum B { V = 0; } enum A { X = 0; Y = 1; Z = 2; }'],
  ])('is the same after normalizing for other ways to write %s', (_, one, other) => {
    const [first, second] = [one, other].map(text => parse(`syntax = "proto3"; ${text}`))
    expect(first!.text).not.toBe(second!.text)
    expect(first!.normalizedText).toBe(second!.normalizedText)
  })
})

describe('a serialized descriptor', () => {
  test('is the same schema as its source text, once both are normalized', () => {
    const source = parse(ORDER)
    const serialized = parse(base64Of(source))
    expect(serialized.normalizedText).toBe(source.normalizedText)
    expect(serialized.whyUnreadable(source)).toEqual([])
    expect(base64Of(serialized)).toBe(base64Of(source))
  })

  test('is the same schema without normalizing if the text has full names', () => {
    const source = parse('syntax = "proto3"; package p; message A { .p.B b = 1; string c = 2; } message B {}')
    expect(parse(base64Of(source)).text).toBe(source.text)
  })

  test('is found with all that protoc puts into it', () => {
    // From protoc 35: message A { optional int32 foo_bar = 1; map<string, int32> m = 2; }
    const protoc =
      'CgdhLnByb3RvInwKAUESHAoHZm9vX2JhchgBIAEoBUgAUgZmb29CYXKIAQESFwoBbRgCIAMoCzIJLkEuTUVudHJ5UgFtGjQKBk1FbnRyeRIQCgNrZXkYASABKAlSA2tleRIUCgV2YWx1ZRgCIAEoBVIFdmFsdWU6AjgBQgoKCF9mb29fYmFyYgZwcm90bzM='
    const schema = parse('syntax = "proto3"; message A { optional int32 foo_bar = 1; map<string, int32> m = 2; }')
    const expected = fromBinary(FileDescriptorProtoSchema, Buffer.from(protoc, 'base64'))
    expect(descriptor(schema)).toEqual({ ...expected, name: 'default' })
    expect(parse(protoc).text).toBe(schema.text)
  })

  test('has full names of types, and the values of options', () => {
    const { messageType, options } = descriptor(parse(ORDER))
    expect(messageType[0]!.field.map(({ typeName }) => typeName)).toContain('.google.protobuf.Timestamp')
    expect(options!.javaPackage).toBe('com.example.shop')
    expect(options!.uninterpretedOption).toEqual([])
    const note = messageType[0]!.field.find(({ name }) => name === 'note')!
    // confluent.field_meta is the extension 1088.
    expect(note.options!.$unknown!.map(({ no }) => no)).toEqual([1088])
  })

  test.each(['hello', 'AAAA', Buffer.alloc(3_000, 0x22).toString('base64')])('is refused if it is none: %.20s', text => {
    expect(() => parse(text)).toThrow('neither Protobuf source nor a serialized FileDescriptorProto')
  })

  test('with names that are none is refused', () => {
    const file = descriptor(parse('syntax = "proto3"; message A {}'))
    file.messageType[0]!.name = 'A { } message B'
    expect(() => parse(Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64'))).toThrow('is not a valid name')
  })
})

describe('the language', () => {
  test('of proto2 has groups, extensions and default values', () => {
    const text = `syntax = "proto2";

message A {
  required int32 id = 1;
  optional string name = 2 [default = "a\\"b"];
  optional double size = 3 [default = -1.5];
  repeated group Item = 4 {
    optional bytes raw = 1 [default = "\\000\\377"];
  }
  extensions 100 to 199;
  extensions 1000 to max;
}

extend A {
  optional E e = 100 [default = ONE];
}

enum E {
  ONE = 1;
  MINUS = -1;
}
`
    const schema = parse(text)
    expect(parse(base64Of(schema)).normalizedText).toBe(schema.normalizedText)
    expect(schema.text.split('\n').sort()).toEqual(text.split('\n').sort())
  })

  test('of editions has features in place of labels', () => {
    const schema = parse('edition = "2023"; message A { int32 a = 1 [features.field_presence = LEGACY_REQUIRED]; reserved b; }')
    expect(schema.text).toContain('edition = "2023";')
    const optional = parse('edition = "2023"; message A { int32 a = 1; }')
    expect(schema.whyUnreadable(optional)).toEqual(['The field "a" (1) of "A" became required.'])
  })

  test('has services, which no record needs', () => {
    const text = 'syntax = "proto3"; message A {} service S { rpc Get (A) returns (stream A) { option deprecated = true; } }'
    expect(parse(text).text).toContain('  rpc Get (A) returns (stream A) {\n    option deprecated = true;\n  }')
  })

  test('allows every name', () => {
    const text = `syntax = "proto3"; package __proto__;
      message __proto__ { string __proto__ = 1; string constructor = 2; toString hasOwnProperty = 3; map<string, toString> prototype = 4; }
      message toString { constructor then = 1; } enum constructor { valueOf = 0; }`
    const schema = parse(text)
    expect(schema.text).toContain('message __proto__ {\n  string __proto__ = 1;\n  string constructor = 2;')
    expect(parse(base64Of(schema)).normalizedText).toBe(schema.normalizedText)
    expect(schema.whyUnreadable(schema)).toEqual([])
  })

  test.each([
    ['optional E a = 1 [default = Y];', 'A.a: "Y" is not a value of "E"'],
    ['optional A a = 1 [default = 5];', 'A.a: "5" is not a value of "A"'],
    ['repeated string a = 1 [default = "b"];', 'A.a: a repeated field cannot have a default value'],
  ])('refuses the default value of %s', (field, reason) => {
    expect(() => parse(`message A { ${field} } enum E { X = 0; }`)).toThrow(reason)
  })

  test('has maps, also in the form of their entries', () => {
    const entries = (fields: string): string =>
      `syntax = "proto3"; message A { repeated .A.BEntry b = 1; message BEntry { option map_entry = true; ${fields} } }`
    const map = parse('syntax = "proto3"; message A { map<string, int32> b = 1; }')
    expect(parse(entries('int32 value = 2; string key = 1;')).normalizedText).toBe(map.normalizedText)
    expect(() => parse(entries('string key = 1;'))).toThrow('A.BEntry: a map entry must have a key with number 1 and a value with number 2')
  })

  test('keeps an option that nobody has defined', () => {
    expect(parse('syntax = "proto3"; option (mine.scale) = 5;').text).toContain('option (mine.scale) = 5;')
  })

  test.each([
    ['message A { string a = 1 }', 'line 2, column 26: expected ";", found "}"'],
    ['message A { string a = 0; }', 'line 2, column 24: expected an integer from 1 to 536870911'],
    ['message A { string a = 19000; }', 'A.a: the number 19000 is reserved for Protobuf itself'],
    ['message A { string a = 1; string a = 2; }', '"A.a" is defined twice'],
    ['message A { string a = 1; string b = 1; }', 'A.b: the field "a" has the number 1 too'],
    ['message A { reserved 1; string a = 1; }', 'A.a: the number 1 is reserved'],
    ['message A { reserved "a"; string a = 1; }', 'A.a: the name is reserved'],
    ['message A { Foo a = 1; }', 'A.a: there is no message or enum "Foo" here or in an import'],
    ['message A { google.protobuf.Timestamp a = 1; }', 'no message or enum "google.protobuf.Timestamp"'],
    ['message A { required string a = 1; }', 'only proto2 has "required"'],
    ['message A { map<float, string> a = 1; }', 'a map key must be a string, a bool or an integer'],
    ['message A { oneof x { } }', 'the oneof "x" has no field'],
    ['message A { string a = 1;', 'the text ends'],
    ['message A { /* }', 'line 2, column 13: the comment has no end'],
    ['option java_package = "a', 'line 2, column 23: the string has no end'],
    ['enum A { }', 'the enum "A" has no value'],
    ['enum A { X = 1; }', 'A: the first value of an enum must be 0 in proto3'],
    ['enum A { X = 0; Y = 0; }', 'without the option allow_alias'],
    ['message A { string a = 1 [deprecated = "x"]; }', 'A: option "deprecated": expected a number or a name'],
    ['import "other.proto";', 'no reference has the name "other.proto", which is imported'],
  ])('refuses %s', (text, reason) => {
    expect(() => parse(`syntax = "proto3";\n${text}`)).toThrow(InvalidSchemaError)
    expect(() => parse(`syntax = "proto3";\n${text}`)).toThrow(reason)
  })
})

describe('imports', () => {
  const common = file('common.proto', 'syntax = "proto3"; package common; message Id { string value = 1; }')

  test('come from references, also from those of references', () => {
    const customer = file('customer.proto', 'syntax = "proto3"; import "common.proto"; message Customer { common.Id id = 1; }', common)
    expect(parse('syntax = "proto3"; import "customer.proto"; message A { Customer c = 1; }', customer).text).toContain('Customer c = 1;')
  })

  test('show the names of a public import, and of no other', () => {
    const open = file('open.proto', 'syntax = "proto3"; import public "common.proto";', common)
    const closed = file('closed.proto', 'syntax = "proto3"; import "common.proto";', common)
    const text = (path: string): string => `syntax = "proto3"; import "${path}"; message A { common.Id id = 1; }`
    expect(parse(text('open.proto'), open).text).toContain('common.Id id = 1;')
    expect(() => parse(text('closed.proto'), closed)).toThrow('no message or enum "common.Id"')
  })

  test('that are invalid are named', () => {
    expect(() => parse('import "a.proto";', file('a.proto', 'message {'))).toThrow(
      'in "a.proto": line 1, column 9: expected a name, found "{"',
    )
  })

  test('in a circle are refused', () => {
    const circle = file('a.proto', 'import "b.proto";', file('b.proto', 'import "a.proto";'))
    expect(() => parse('import "a.proto";', circle)).toThrow('"a.proto" imports itself, through "b.proto"')
  })

  test('may share their own imports, however often', () => {
    let shared: Reference[] = []
    for (let level = 0; level < 40; level++) {
      const imports = shared.map(({ name }) => `import public "${name}";`).join(' ')
      const below = shared
      shared = ['a', 'b'].map(letter => file(`${letter}${level}.proto`, `syntax = "proto3"; ${imports}`, ...below))
    }
    expect(parse('import "a39.proto"; import "b39.proto";', ...shared).text).toContain('import "b39.proto";')
  })
})

const READABLE = 'can be read'
const CHANGES: readonly [change: string, writer: string, reader: string, verdict: string][] = [
  ['a field is added', 'message A { string a = 1; }', 'message A { string a = 1; string b = 2; }', READABLE],
  ['a field is removed', 'message A { string a = 1; string b = 2; }', 'message A { string a = 1; }', READABLE],
  ['a field is renamed', 'message A { string a = 1; }', 'message A { string b = 1; }', READABLE],
  [
    'a field gets another number',
    'message A { string a = 1; int32 b = 2; }',
    'message A { string a = 2; int32 b = 3; }',
    'The field "a" (2) of "A" was an integer, bool or enum and is text or bytes.',
  ],
  ['int32 becomes int64', 'message A { int32 a = 1; }', 'message A { int64 a = 1; }', READABLE],
  ['int64 becomes bool', 'message A { int64 a = 1; }', 'message A { bool a = 1; }', READABLE],
  ['an enum becomes int32', 'message A { E a = 1; } enum E { X = 0; }', 'message A { int32 a = 1; }', READABLE],
  ['string becomes bytes', 'message A { string a = 1; }', 'message A { bytes a = 1; }', READABLE],
  ['fixed32 becomes sfixed32', 'message A { fixed32 a = 1; }', 'message A { sfixed32 a = 1; }', READABLE],
  [
    'int32 becomes sint32',
    'message A { int32 a = 1; }',
    'message A { sint32 a = 1; }',
    'The field "a" (1) of "A" was an integer, bool or enum and is a signed integer (sint32, sint64).',
  ],
  [
    'float becomes double',
    'message A { float a = 1; }',
    'message A { double a = 1; }',
    'The field "a" (1) of "A" was a float and is a double.',
  ],
  [
    'string becomes int32',
    'message A { string a = 1; }',
    'message A { int32 a = 1; }',
    'The field "a" (1) of "A" was text or bytes and is an integer, bool or enum.',
  ],
  [
    'string becomes a message',
    'message A { string a = 1; } message B {}',
    'message A { B a = 1; } message B {}',
    'The field "a" (1) of "A" was text or bytes and is a message.',
  ],
  ['a text becomes repeated', 'message A { string a = 1; }', 'message A { repeated string a = 1; }', READABLE],
  [
    'a number becomes repeated',
    'message A { int32 a = 1; }',
    'message A { repeated int32 a = 1; }',
    'The field "a" (1) of "A" became repeated.',
  ],
  [
    'a number is no longer repeated',
    'message A { repeated int32 a = 1; }',
    'message A { int32 a = 1; }',
    'The field "a" (1) of "A" is no longer repeated.',
  ],
  [
    'values of a map get another type',
    'message A { map<string, int32> a = 1; }',
    'message A { map<string, string> a = 1; }',
    'The field "a" (1) of "A" had values with an integer, bool or enum and has text or bytes.',
  ],
  ['a message is added', 'message A {}', 'message A {} message B {}', READABLE],
  ['a message is removed', 'message A {} message B {}', 'message A {}', 'The message "B" was removed.'],
  ['a message is renamed', 'message A {} message B {}', 'message A {} message C {}', 'The message "B" was removed.'],
  ['a nested message is removed', 'message A { message B {} }', 'message A {}', 'The message "A.B" was removed.'],
  ['messages change their order', 'message A {} message B {}', 'message B {} message A {}', READABLE],
  [
    'the package changes',
    'package a; message A { B b = 1; } message B {}',
    'package b; message A { B b = 1; } message B {}',
    'The package was "a" and is "b".',
  ],
  ['a package is added', 'message A {}', 'package b; message A {}', 'The package was "" and is "b".'],
  [
    'a field gets another message',
    'message A { B a = 1; } message B {} message C {}',
    'message A { C a = 1; } message B {} message C {}',
    'The field "a" (1) of "A" was the message "B" and is "C".',
  ],
  ['an enum is removed', 'message A {} enum E { X = 0; }', 'message A {}', READABLE],
  ['values of an enum come and go', 'enum E { X = 0; Y = 1; }', 'enum E { X = 0; Z = 2; }', READABLE],
  ['one field moves into a new oneof', 'message A { string a = 1; }', 'message A { oneof o { string a = 1; string b = 2; } }', READABLE],
  [
    'two fields move into a new oneof',
    'message A { string a = 1; string b = 2; }',
    'message A { oneof o { string a = 1; string b = 2; } }',
    'The oneof "o" of "A" has fields that could be set together: "a" (1), "b" (2).',
  ],
  [
    'a field moves into an existing oneof',
    'message A { string a = 1; oneof o { string b = 2; } }',
    'message A { oneof o { string a = 1; string b = 2; } }',
    'The oneof "o" of "A" has fields that could be set together: "a" (1), "b" (2).',
  ],
  [
    'a oneof gets a new field',
    'message A { oneof o { string a = 1; } }',
    'message A { oneof o { string a = 1; string b = 2; } }',
    READABLE,
  ],
  [
    'a oneof loses a field',
    'message A { oneof o { string a = 1; string b = 2; } }',
    'message A { oneof o { string a = 1; } }',
    'The oneof "o" of "A" has lost fields: "b" (2).',
  ],
  [
    'a oneof is renamed',
    'message A { oneof o { string a = 1; string b = 2; } }',
    'message A { oneof p { string a = 1; string b = 2; } }',
    READABLE,
  ],
  ['a oneof is dissolved', 'message A { oneof o { string a = 1; string b = 2; } }', 'message A { string a = 1; string b = 2; }', READABLE],
  [
    'a field becomes optional',
    'message A { string a = 1; string b = 2; }',
    'message A { optional string a = 1; optional string b = 2; }',
    READABLE,
  ],
  [
    'messages contain themselves',
    'message A { repeated A a = 1; map<string, A> b = 2; }',
    'message A { repeated A a = 1; map<string, A> b = 2; int32 c = 3; }',
    READABLE,
  ],
]

/** The field `a`, or undefined if the bytes are no such message. */
function valueIn(message: DescMessage, bytes: Uint8Array): unknown {
  try {
    return (toJson(message, fromBinary(message, bytes)) as { a?: unknown }).a
  } catch {
    return undefined
  }
}

describe('data of a schema', () => {
  test.each(CHANGES)('when %s', (_, writer, reader, verdict) => {
    const [read, written] = [reader, writer].map(text => parse(`syntax = "proto3"; ${text}`)) as [ParsedSchema, ParsedSchema]
    expect(read.whyUnreadable(written).join(' ') || READABLE).toBe(verdict)
  })

  const SCALARS = 'double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes E'.split(' ')

  test.each(SCALARS)('of type %s can be read as exactly those types that find the same value in its bytes', type => {
    const schemas = SCALARS.map(each => {
      const schema = parse(`syntax = "proto3"; message A { ${each} a = 1; } enum E { ZERO = 0; ONE = 1; }`)
      const registry = createFileRegistry(descriptor(schema), () => undefined)
      return { type: each, schema, message: registry.getMessage('A')! }
    })
    const writer = schemas.find(each => each.type === type)!
    // Each value with its other forms in JSON. Signed integers need a 2, because every number but 0 is true as a bool.
    const [value, ...others] = { string: ['a', 'YQ=='], bytes: ['YQ==', 'a'], sint32: [2, '2'], sint64: [2, '2'] }[type] ?? [
      1,
      '1',
      true,
      'ONE',
    ]
    const bytes = toBinary(writer.message, fromJson(writer.message, { a: type === 'bool' ? true : value! }))
    const isSame = (found: unknown): boolean => [value, ...others].includes(found as string)
    const finding = schemas.filter(({ message }) => isSame(valueIn(message, bytes)))
    const readable = schemas.filter(({ schema }) => schema.whyUnreadable(writer.schema).length === 0)
    expect(readable.map(each => each.type)).toEqual(finding.map(each => each.type))
  })

  test.each([
    ['added', '', 'required string b = 2;', 'The required field "b" (2) was added to "A".'],
    ['removed', 'required string b = 2;', '', 'The required field "b" (2) was removed from "A".'],
    ['made of an optional one', 'optional string b = 2;', 'required string b = 2;', 'The field "b" (2) of "A" became required.'],
    ['made optional', 'required string b = 2;', 'optional string b = 2;', READABLE],
  ])('when a required field is %s', (_, writer, reader, verdict) => {
    const [read, written] = [reader, writer].map(text => parse(`message A { ${text} }`)) as [ParsedSchema, ParsedSchema]
    expect(read.whyUnreadable(written).join(' ') || READABLE).toBe(verdict)
  })

  test('cannot be read when an imported message has changed', () => {
    const text = 'syntax = "proto3"; import "b.proto"; message A { b.B b = 1; }'
    const [read, written] = ['int32', 'string'].map(type =>
      parse(text, file('b.proto', `syntax = "proto3"; package b; message B { ${type} a = 1; }`)),
    )
    expect(read!.whyUnreadable(written!)).toEqual(['The field "a" (1) of "b.B" was text or bytes and is an integer, bool or enum.'])
  })
})

describe('hostile schemas', () => {
  const many = (text: (index: number) => string): string => Array.from({ length: 5_000 }, (_, index) => text(index)).join('')

  test.each([
    ['messages', 'message A {'.repeat(90_000), 'messages are nested more than 32 deep'],
    ['values of options', `option (a) = ${'{a:'.repeat(300_000)}`, 'nested more than 32 deep'],
    ['packages', `package a${'.a'.repeat(400_000)};`, 'the name of the package has more than 100 parts'],
    ['digits', `option a = ${'9'.repeat(1_000_000)};`, 'the number is too long'],
  ])('with endless %s are refused', (_, text, reason) => {
    expect(() => parse(`syntax = "proto3"; ${text}`)).toThrow(reason)
  })

  test.each([
    ['fields', `message A {${many(index => `int32 a${index} = ${index + 20_000};`)}}`],
    ['messages', many(index => `message A${index} { A${(index * 7) % 5_000} a = 1; }`)],
    ['maps', `message A {${many(index => `map<int32, A> a${index} = ${index + 20_000};`)}}`],
    ['values of one option', `import "confluent/meta.proto"; ${many(index => `option (confluent.file_meta).tags = "${index}";`)}`],
  ])('with thousands of %s are read', (_, text) => {
    const schema = parse(`syntax = "proto3"; ${text}`)
    expect(schema.whyUnreadable(schema)).toEqual([])
  })
})
