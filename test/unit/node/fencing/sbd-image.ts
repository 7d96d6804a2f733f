// The content of a shared disk, for tests that use a plain file.

export const SECTOR = 512;

/**
 * A disk in the format of sbd. `reset`: the node whose slot has a reset that names no incarnation, as `sbd message`
 * writes it.
 */
export function image(nodes: readonly string[], reset?: string): Buffer {
  const disk = Buffer.alloc(SECTOR * 32);
  disk.write("SBD_SBD_\x02\x08", "latin1");
  disk.writeUInt32BE(SECTOR, 12);
  for (const [slot, node] of nodes.entries()) {
    disk.write(`\x01${node}`, SECTOR * (1 + 2 * slot));
    if (node === reset) disk.write("\x02admin", SECTOR * (2 + 2 * slot));
  }
  return disk;
}
