// Compares what the names in a resource stand for on two nodes: its user, its images and its device. See
// docs/operate/compare.md.
//
// Another uid or file system is a fault, which may break a failover, if data that moves with the service depends on it.
// Another image or group is only a difference. `limits` say what could not be compared.

import type { StorageUse } from "../../model/records/preflight/local-data.ts";
import type { NamedIdentity } from "../../model/records/preflight/survey.ts";
import type { FileDifference, FileList } from "./file-differences.ts";

export interface IdentityComparison {
  /** The number of images and devices that both nodes have identified. */
  readonly count: number;
  readonly differences: readonly FileDifference[];
  readonly limits: readonly string[];
}

const SUBJECTS = {
  user: "the uid of the user",
  group: "the group of the user",
  image: "the image",
  device: "the file system on",
} as const;

/** A user and a device matter only for data that moves. */
function matters({ kind, name }: NamedIdentity, { paths, mountPoints }: StorageUse): boolean {
  if (kind === "device") return paths.includes(name);
  return kind === "image" || paths.length + mountPoints.length > 0;
}

function differenceOf(here: NamedIdentity, there: NamedIdentity, active: string, node: string, use: StorageUse) {
  const { kind, name } = here;
  const result = (isFault: boolean, text: string): FileDifference => ({
    path: name,
    code: kind,
    severity: isFault ? "fault" : "difference",
    node,
    text,
  });

  const ids = `${here.id} on ${active}, but ${there.id} on ${node}`;
  if (kind === "image") return result(false, `is another image on ${node} than on ${active}`);
  if (kind === "group") return result(false, `has a group with gid ${ids}`);
  if (kind === "device")
    return result(
      true,
      there.id === "" ? `has no file system on ${node}` : `has another file system on ${node} than on ${active}`,
    );

  // A service that only runs with a file system resource may not use it.
  const [data] = [...use.paths, ...use.mountPoints.filter((path) => here.mountPoints?.includes(path))];
  return data === undefined
    ? result(false, `has uid ${ids}, which matters if it owns files in ${use.mountPoints.join(" or ")}`)
    : result(true, `has uid ${ids}, and its data in ${data} moves between them`);
}

export function compareIdentities(active: FileList, standby: FileList, use: StorageUse): IdentityComparison {
  const differences: FileDifference[] = [];
  const limits: string[] = [];
  let count = 0;

  const all = [...(active.identities ?? []), ...(standby.identities ?? [])];
  for (const identity of new Map(all.map((found) => [`${found.kind} ${found.name}`, found])).values()) {
    const { kind, name } = identity;
    const isDigest = kind === "image" || kind === "device";
    if (!matters(identity, use) || (isDigest && active.keyId !== standby.keyId)) continue;

    const [here, there] = [active, standby].map(({ identities }) =>
      identities?.find((found) => found.kind === kind && found.name === name),
    );
    // The active node has a file system on the device. An empty id there only means that blkid does not know its type.
    if (!here?.id || there?.id === undefined) {
      if (kind !== "group")
        limits.push(`${here?.id ? standby.node : active.node} has not identified ${SUBJECTS[kind]} ${name}.`);
      continue;
    }

    if (isDigest) count += 1;
    if (here.id !== there.id) differences.push(differenceOf(here, there, active.node, standby.node, use));
  }
  return { count, differences, limits };
}
