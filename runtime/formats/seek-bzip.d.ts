// Type declarations for the used part of seek-bzip.
declare module "seek-bzip" {
  interface Output {
    writeByte(byte: number): void;
    flush(): void;
  }
  const bunzip: {
    /**
     * Throws a TypeError on corrupt input. `multistream`: also decode concatenated streams, as parallel compressors
     * write them.
     */
    decode(input: Buffer, output: Output, multistream: boolean): void;
  };
  export default bunzip;
}
