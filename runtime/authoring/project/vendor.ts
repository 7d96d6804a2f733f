// Vendors the running release into a project as a tarball. Systole is in no registry, so a dependency on "systole"
// would install whatever a stranger has published under that name.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { releaseVersion } from "../../os/version.ts";
import { archiveOf, type PackageFile } from "./archive.ts";
import { jsonText, RELEASE_ROOT, readManifest } from "./release.ts";

const DIRECTORIES = ["dist", "plugins", "templates", "docs"];
const LEGAL_FILES = ["LICENSE", "NOTICE"];
/** Source maps, code caches (each is for one Node.js), man pages, the build stamp and the internal documentation. */
const LEFT_OUT = /\.map$|^dist\/(man\/|[^/]+\.cache$|\.built$)|^docs\/internals\//;
/** Members of package.json that only concern building and packing. */
const BUILD_MEMBERS = ["scripts", "files", "directories", "bundleDependencies"];
const DEPENDENCY_MEMBERS = ["devDependencies", "dependencies", "optionalDependencies"] as const;
const VENDORED = /^file:(vendor\/systole-[\w.+-]+-[0-9a-f]{8}\.tgz)$/;

function releaseFiles(): PackageFile[] {
  const manifest = Object.entries(readManifest(RELEASE_ROOT)).filter(([member]) => !BUILD_MEMBERS.includes(member));
  const paths = DIRECTORIES.filter((directory) => existsSync(join(RELEASE_ROOT, directory))).flatMap((directory) =>
    readdirSync(join(RELEASE_ROOT, directory), { recursive: true, encoding: "utf8" }).map((path) =>
      join(directory, path),
    ),
  );
  const legalFiles = LEGAL_FILES.filter((file) => existsSync(join(RELEASE_ROOT, file)));
  const files = [...legalFiles, ...paths].sort().flatMap((path) => {
    const file = join(RELEASE_ROOT, path);
    const stat = statSync(file);
    if (!stat.isFile() || LEFT_OUT.test(path)) return [];
    return { path, body: readFileSync(file), isExecutable: (stat.mode & 0o100) !== 0 };
  });
  const bytes = Buffer.from(jsonText(Object.fromEntries(manifest)));
  return [{ path: "package.json", body: bytes }, ...files];
}

/**
 * Makes the project depend on a copy of this release, and removes the copy that it had. Returns the path of the copy
 * within the project. Throws SystoleError: `not-found` or `request-invalid` (package.json), `directory-unwritable`.
 */
export async function vendorRelease(project: string): Promise<string> {
  const manifest = readManifest(project);
  const member =
    DEPENDENCY_MEMBERS.find((candidate) => manifest[candidate]?.["systole"] !== undefined) ?? "devDependencies";
  const previous = VENDORED.exec(manifest[member]?.["systole"] ?? "")?.[1];
  const bytes = await archiveOf(releaseFiles());
  // npm does not notice new contents under the same file name.
  const path = `vendor/systole-${releaseVersion()}-${createHash("sha256").update(bytes).digest("hex").slice(0, 8)}.tgz`;
  try {
    mkdirSync(join(project, "vendor"), { recursive: true });
    writeFileAtomic(join(project, path), bytes, { concurrent: true });
    const changed = { ...manifest, [member]: { ...manifest[member], systole: `file:${path}` } };
    writeFileAtomic(join(project, "package.json"), jsonText(changed), { concurrent: true });
    if (previous !== undefined && previous !== path) rmSync(join(project, previous), { force: true });
  } catch (error) {
    throw new SystoleError("directory-unwritable", `Cannot copy Systole into ${project}: ${errorText(error)}.`);
  }
  return path;
}
