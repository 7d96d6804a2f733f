// Reads and writes packs. A pack is an archive of named parts, each of which can be read alone. The launcher keeps a
// program's code and its code cache in packs. The file holds the length of the index, the index as JSON, and the parts.

// An `import` of node:fs would also load its streams and promises.
const { fstatSync, openSync, readSync, writeFileSync } = process.getBuiltinModule("node:fs");

const LENGTH_BYTES = 4;

interface Index {
  readonly id: string;
  readonly partsBytes: number;
  readonly parts: Readonly<Record<string, readonly [offset: number, length: number]>>;
}

export interface Pack {
  /** Identifies the sources in this pack, or those from which it was compiled. */
  readonly id: string;
  readonly names: () => string[];
  readonly read: (name: string) => Buffer | undefined;
}

/** Opens a pack and never closes it, so a running program keeps reading the same release after an upgrade. */
export function openPack(path: string): Pack {
  const file = openSync(path, "r");
  const { size } = fstatSync(file);
  const requireSize = (needed: number): void => {
    if (size < needed) throw new Error(`${path} is truncated. Install Systole again.`);
  };
  const bytesAt = (offset: number, length: number): Buffer => {
    requireSize(offset + length);
    const bytes = Buffer.allocUnsafe(length);
    readSync(file, bytes, 0, length, offset);
    return bytes;
  };
  const indexBytes = bytesAt(0, LENGTH_BYTES).readUInt32LE();
  const { id, partsBytes, parts }: Index = JSON.parse(bytesAt(LENGTH_BYTES, indexBytes).toString());
  requireSize(LENGTH_BYTES + indexBytes + partsBytes);
  return {
    id,
    names: () => Object.keys(parts),
    read: (name) => {
      const part = parts[name];
      return part && bytesAt(LENGTH_BYTES + indexBytes + part[0], part[1]);
    },
  };
}

export function writePack(path: string, id: string, contents: ReadonlyMap<string, Buffer>): void {
  const parts: Record<string, [number, number]> = {};
  let offset = 0;
  for (const [name, { length }] of contents) {
    parts[name] = [offset, length];
    offset += length;
  }
  const index = Buffer.from(JSON.stringify({ id, partsBytes: offset, parts } satisfies Index));
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32LE(index.length);
  writeFileSync(path, Buffer.concat([length, index, ...contents.values()]));
}
