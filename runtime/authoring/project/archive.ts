// Builds a package's tarball in the form of `npm pack`.

import { gzipSync } from "node:zlib";
import { packTar } from "modern-tar";

export interface PackageFile {
  /** Relative to the package. */
  readonly path: string;
  readonly body: Uint8Array;
  readonly isExecutable?: boolean;
}

/** Builds the tarball. All files get a fixed time, so that the same files give the same archive. */
export async function archiveOf(files: readonly PackageFile[]): Promise<Uint8Array> {
  const entries = files.map(({ path, body, isExecutable }) => ({
    header: { name: `package/${path}`, size: body.length, mode: isExecutable ? 0o755 : 0o644, mtime: new Date(0) },
    body,
  }));
  return gzipSync(await packTar(entries));
}
