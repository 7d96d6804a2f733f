// Builds an RPM from the tree of the program. Its scripts are those of the Debian package, called as dpkg would call
// them.

import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { $ } from "zx/core";
import type { Architecture } from "./architectures.ts";
import type { BuildOptions } from "./build-package.ts";
import { COMPLETIONS, CONFFILES, DESCRIPTION, PRIVATE } from "./program-tree.ts";
import { RECOMMENDS, RPM_REQUIRES } from "./relations.ts";
import { filesBelow, put } from "./tree.ts";

/** The directories that the RPM owns as a whole. Files elsewhere are listed one by one. */
const OWNED_DIRECTORIES = ["usr/lib/systole", "usr/share/doc/systole", "usr/share/licenses/systole"];
const ZSH_COMPLETION = "usr/share/zsh/site-functions/_systole";
const PAYLOADS = { none: "w0.gzdio", xz: "w6T.xzdio" } as const;

/** A maintainer script of the Debian package as an RPM scriptlet. `action` is the argument that dpkg would pass. */
function scriptlet(name: string, action: string): string {
  const text = readFileSync(join(import.meta.dirname, "debian", name), "utf8");
  return `set -- ${action}\n${text.replace(/^#!.*\n/, "").replaceAll("%", "%%")}`;
}

function fileList(tree: string): string[] {
  const others = filesBelow(tree).filter((path) => !OWNED_DIRECTORIES.some((owned) => path.startsWith(`${owned}/`)));
  return [
    ...OWNED_DIRECTORIES.map((path) => `/${path}`),
    ...PRIVATE.map((path) => `%dir %attr(0700, root, root) /${path}`),
    ...others.map((path) => (Object.hasOwn(CONFFILES, path) ? `%config(noreplace) /${path}` : `/${path}`)),
  ];
}

function specification(version: string, tree: string): string {
  const [summary, ...description] = DESCRIPTION;
  // Node.js, Deno and esbuild stay as they were fetched: nothing is stripped, and no dependency is guessed from them.
  // postinst copies the release, so it must run after the files of the old one have gone: in %posttrans, not in %post.
  return `%global __os_install_post %{nil}
%global _build_id_links none
Name: systole
Version: ${version}
Release: 1
Summary: ${summary}
License: Apache-2.0
AutoReqProv: no
${RPM_REQUIRES.map((name) => `Requires: ${name}\n`).join("")}Recommends: ${RECOMMENDS.join(", ")}

%description
${description.join("\n")}

%pre
${scriptlet("preinst", "upgrade")}
%posttrans
${scriptlet("postinst", "configure")}
%preun
[ "$1" = 0 ] || exit 0
${scriptlet("prerm", "remove")}
%postun
${scriptlet("postrm", "remove")}
%files
%defattr(-, root, root, -)
${fileList(tree).join("\n")}
`;
}

/** Resolves with the path of the file. */
export async function buildRpm(
  program: { readonly tree: string; readonly version: string; readonly architecture: Architecture },
  options: BuildOptions,
): Promise<string> {
  // A hyphen would end the version, and a tilde sorts before the release, as a prerelease should.
  const version = program.version.replaceAll("-", "~");
  const { gnu } = program.architecture;
  const file = resolve(options.folder, `systole-${version}-1.${gnu}.rpm`);
  const unfinished = `${file}.unfinished`;
  const work = mkdtempSync(join(options.workDirectory, "dist.package-"));
  try {
    const tree = join(work, "tree");
    await $`cp -al ${program.tree} ${tree}`;
    mkdirSync(join(tree, dirname(ZSH_COMPLETION)));
    renameSync(join(tree, COMPLETIONS.zsh), join(tree, ZSH_COMPLETION));
    // Only Debian has a system-wide copy of the Apache License, so the RPM brings the text.
    put(tree, "usr/share/licenses/systole/LICENSE", join(import.meta.dirname, "../../LICENSE"));
    await $`chmod -R u=rwX,go=rX ${tree}`;

    const spec = join(work, "systole.spec");
    writeFileSync(spec, specification(version, tree));
    const macros = {
      _topdir: work,
      _dbpath: join(work, "database"),
      _rpmdir: dirname(file),
      _rpmfilename: unfinished.slice(dirname(file).length + 1),
      _binary_payload: PAYLOADS[options.compression],
    };
    const definitions = Object.entries(macros).flatMap(([name, value]) => ["--define", `${name} ${value}`]);
    await $({ quiet: true })`rpmbuild -bb --target ${gnu}-linux --buildroot ${tree} ${definitions} ${spec}`;
    renameSync(unfinished, file);
    return file;
  } finally {
    for (const path of [unfinished, work]) rmSync(path, { recursive: true, force: true });
  }
}
