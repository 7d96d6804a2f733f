// Defines the Debian package systole-pacemaker-tools, which provides Pacemaker's commands. Its script
// pacemaker-tools/links installs them at Pacemaker's paths.

import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type DebianPackage, put } from "./tree.ts";

const NAME = "systole-pacemaker-tools";
const HOME = `usr/lib/${NAME}`;
const SETTINGS = `etc/default/${NAME}`;
const SOURCES = join(import.meta.dirname, "pacemaker-tools");
/** The release whose commands the tools follow. Packages depend on Pacemaker with a version. */
const PROVIDED_VERSION = "2.1.5";
/** A tool that is not installed in /usr/sbin, because only run-pcs.py calls it. */
const PCS_HELPER = "systole-pcs";

/** The kind and the installed path of a program, as a line of the package's file "programs". */
function placeOf(name: string): string {
  if (name === "pacemakerd") return `daemon /usr/sbin/${name}`;
  return name.startsWith("pacemaker-") ? `daemon /usr/lib/pacemaker/${name}` : `tool /usr/sbin/${name}`;
}

/** `dist`: the build whose tools are installed. */
export function putTools(tree: string, dist: string): void {
  const names = readdirSync(join(dist, "cluster-tools")).filter((name) => !name.includes(".") && name !== PCS_HELPER);
  const lines = [...names.sort().map(placeOf), "front-end /usr/sbin/pcs"];
  put(tree, `${HOME}/programs`, { text: `${lines.join("\n")}\n` });
  for (const script of ["dispatch", "links"]) put(tree, `${HOME}/${script}`, join(SOURCES, script), 0o755);
  put(tree, `${HOME}/run-pcs.py`, join(SOURCES, "run-pcs.py"));
  mkdirSync(join(tree, HOME, "uidgid.d"));
}

export function toolsPackage(version: string, dist: string): DebianPackage {
  return {
    name: NAME,
    version,
    architecture: "all",
    relations: {
      // pacemaker-common has no daemon. It has the schemas that crmsh reads, and the user hacluster.
      Depends: [`systole (= ${version})`, "pacemaker-common", "resource-agents"],
      Recommends: ["pacemaker-resource-agents"],
      Suggests: ["pcs", "crmsh"],
      // Otherwise pcs and crmsh bring Pacemaker and Corosync with them, and Debian starts both.
      Provides: [`pacemaker (= ${PROVIDED_VERSION})`, `pacemaker-cli-utils (= ${PROVIDED_VERSION})`],
    },
    description: [
      "Pacemaker's commands for a Systole cluster",
      "With crm_mon, cibadmin, crm_resource and the other commands in this package,",
      "pcs, crmsh, monitoring and storage scripts work on a Systole cluster. It can",
      "be installed beside Pacemaker, whose own commands are used while it runs.",
    ],
    conffiles: [SETTINGS],
    privateDirectories: [],
    fill: (tree) => {
      putTools(tree, dist);
      put(tree, SETTINGS, join(SOURCES, "defaults"));
      put(tree, `usr/share/doc/${NAME}/copyright`, join(SOURCES, "copyright"));
      put(tree, `usr/share/doc/${NAME}/NOTICE`, join(import.meta.dirname, "../../NOTICE"));
      put(tree, "DEBIAN/triggers", join(SOURCES, "triggers"));
      for (const script of ["postinst", "prerm"]) put(tree, `DEBIAN/${script}`, join(SOURCES, script), 0o755);
    },
  };
}
