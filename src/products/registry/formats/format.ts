// The border between the schema registry and the kinds of schema that it stores. A kind of schema is pure: text in, answers out.

/** As in the field `schemaType` of the REST API, whose default is AVRO. */
export type SchemaType = 'AVRO' | 'JSON' | 'PROTOBUF'

/** A schema that another one uses, with the name by which it uses it. */
export interface Reference {
  /** AVRO: full name of a type; JSON: the `$ref`; PROTOBUF: path in an `import`. */
  readonly name: string
  readonly schema: string
  readonly references: readonly Reference[]
}

export interface SchemaFormat {
  /** @throws InvalidSchemaError if the text is no schema of this kind, or uses something that no reference has */
  parse(schema: string, references: readonly Reference[]): ParsedSchema
}

export interface ParsedSchema {
  /** The text that clients get. It is the same for schemas that differ only in white space. */
  readonly text: string
  /** The text by which schemas are compared with `normalize=true`. It is the same for schemas with the same meaning. */
  readonly normalizedText: string
  /**
   * The text by which schemas are always compared, for a kind whose clients write the same schema in several ways. It has the content of
   * the references.
   */
  readonly meaning?: string
  /**
   * Compares this schema as that of a reader with the one of a writer.
   * @param writer  a schema of the same kind
   * @returns a sentence for each reason why data of the writer cannot be read; empty if it can
   */
  whyUnreadable(writer: ParsedSchema): readonly string[]
  /**
   * Returns the schema as clients ask for it by the parameter `format`: `resolved` (AVRO, JSON) has the references inlined, and
   * `serialized` (PROTOBUF) is a FileDescriptorProto in base64. Returns undefined for a format that this kind does not have.
   */
  inFormat?(name: string): string | undefined
  /**
   * Reads a key or value.
   * @param bytes  without the five bytes that name the schema
   * @throws UnfitDataError
   */
  read(bytes: Buffer): Data
  /**
   * The reverse of `read`. A JSON schema takes any JSON, and does not validate it.
   * @param like  the bytes from whose JSON this one was made. Parts that were not edited keep their bytes. Without it, the JSON is
   *   a new value
   * @throws UnfitDataError
   */
  write(json: string, like?: Buffer): Buffer
}

export interface Data {
  /** Name of the record or the message, or the title; '' if there is none. */
  readonly name: string
  readonly json: string
}

/** A key or value does not fit its schema. The message says where. */
export class UnfitDataError extends Error {
  override readonly name = 'UnfitDataError'
}

/** @throws UnfitDataError if `parse` finds that the text is no JSON */
export function fittingJson<T>(json: string, parse: (json: string) => T): T {
  try {
    return parse(json)
  } catch (error) {
    throw new UnfitDataError(`it is not JSON: ${(error as Error).message}`, { cause: error })
  }
}

/** Returns undefined if the data does not fit. */
export function unlessUnfit<T>(convert: () => T): T | undefined {
  try {
    return convert()
  } catch (error) {
    if (error instanceof UnfitDataError) return undefined
    throw error
  }
}

/** The message says what is wrong, and where. */
export class InvalidSchemaError extends Error {
  override readonly name = 'InvalidSchemaError'
}

/** Ends a comparison that would take too long. */
export class TooComplexError extends Error {
  override readonly name = 'TooComplexError'
}

/** Returns the reasons that `compare` finds. Schemas that are too complex to compare are not compatible. */
export function reasonsUnlessTooComplex(compare: () => readonly string[]): readonly string[] {
  try {
    return compare()
  } catch (error) {
    if (error instanceof TooComplexError) return ['The schemas are too complex to compare.']
    throw error
  }
}
