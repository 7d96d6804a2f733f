// Which files and credentials a configuration may have. The coordinator applies these rules to every change.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { configurationAt } from "../cib/configuration.ts";
import { hasRule, idOf, subtree } from "../cib/elements.ts";
import { lastWritten } from "../cib/moment.ts";
import { agentOf, readParameters } from "../cib/resources.ts";
import { traitsOf } from "../plugins/traits.ts";
import { isAnyWithin, mountPointsOf } from "../records/preflight/suppliers.ts";
import { primitivesById } from "../records/preflight.ts";
import { isSecretReference } from "../secrets.ts";
import { nodeParametersIn, ownedFiles, type WrittenPair } from "./configured.ts";
import { CREDENTIAL_PREFIX, fileOf, isFileParameter, MAX_FILE_BYTES, MAX_TOTAL_BYTES } from "./parameters.ts";

/** Short enough for the name of a parameter. */
const MAX_PATH_CHARACTERS = 240;
/** Leaves room for the names of temporary files and kept copies. */
const MAX_NAME_BYTES = 200;
const OWN_DIRECTORIES = ["/etc/systole", "/var/lib/systole", "/run/systole", "/usr/lib/systole", "/var/log/systole"];
const KERNEL_DIRECTORIES = ["/proc", "/sys", "/dev"];
/** The sections whose parameters reach an operation. */
const SECTIONS = ["resources", "op_defaults"];
const CREDENTIAL_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,199}$/;

/** Why no resource may own a file at this path, as a clause. */
export function pathProblem(path: string): string | undefined {
  const [root, ...parts] = path.split("/");
  if (root !== "") return "it is not an absolute path";
  if (parts.some((part) => ["", ".", ".."].includes(part))) return 'it has "//", "." or "..", or ends with "/"';
  if (/\p{Cc}/u.test(path)) return "it has a control character";

  const nameBytes = new TextEncoder().encode(parts.at(-1)).length;
  if (path.length > MAX_PATH_CHARACTERS || nameBytes > MAX_NAME_BYTES) return "it is too long";
  if (isAnyWithin([path], OWN_DIRECTORIES)) return "it is in one of Systole's own directories";
  return isAnyWithin([path], KERNEL_DIRECTORIES) ? "it belongs to the kernel" : undefined;
}

function pairProblem({ name, value, set, owner }: WrittenPair, cib: Element): string | undefined {
  const isService = owner.name === "primitive" && owner.attributes["class"] !== "stonith";
  if (!isService || hasRule(set))
    return `${name} is set for <${owner.name}> "${idOf(owner)}". Only a single service can have it, without a rule.`;

  if (isFileParameter(name)) {
    const file = fileOf(name, value);
    if (file === undefined) return `${name} of ${idOf(owner)} has no valid value. Use "systole file set".`;
    const problem = file.size > MAX_FILE_BYTES ? "it has more than 1 MiB" : pathProblem(file.path);
    return problem && `${idOf(owner)} cannot own ${JSON.stringify(file.path)}: ${problem}.`;
  }

  const resource = primitivesById(configurationAt(cib, lastWritten(cib))).get(idOf(owner));
  const agent = resource === undefined ? "" : agentOf(resource);
  if (!agent.startsWith("systemd:") && traitsOf(agent, cib).unitParameter === undefined)
    return `${idOf(owner)} is no systemd unit, so it takes no credential.`;
  if (!CREDENTIAL_NAME.test(name.slice(CREDENTIAL_PREFIX.length)))
    return `The name of a credential has up to 200 letters, digits, "_", "." and "-". Correct that in ${idOf(owner)}.`;
  return isSecretReference(value) ? undefined : `${name} of ${idOf(owner)} must refer to a secret: secret:cluster:NAME`;
}

/** A set that other elements refer to would give its files to them too. */
function sharedSetProblem(configuration: Element, pairs: readonly WrittenPair[]): string | undefined {
  const sets = new Set(pairs.map(({ set }) => set));
  const ids = new Set([...sets].flatMap((set) => [set, ...set.children].map(idOf)));
  const isShared = subtree(configuration).some(({ attributes: { "id-ref": id } }) => id !== undefined && ids.has(id));
  return isShared ? "A set of parameters with files or credentials cannot be shared by an id-ref." : undefined;
}

function placeProblem(cib: Element): string | undefined {
  const files = ownedFiles(cib);
  const [first, second] = [...groupBy(files, ({ path }) => path).values()].find(({ length }) => length > 1) ?? [];
  if (first !== undefined && second !== undefined)
    return `${first.path} would have two owners, ${first.resource} and ${second.resource}. Delete it from one.`;

  const paths = new Set(files.map(({ path }) => path));
  for (const { path } of files) {
    const directory = [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index)).find((one) => paths.has(one));
    if (directory !== undefined) return `${directory} is a file, so it cannot be the directory of ${path}.`;
  }

  const configuration = configurationAt(cib, lastWritten(cib));
  for (const resource of primitivesById(configuration).values()) {
    const traits = traitsOf(agentOf(resource), cib);
    if (traits.supplies !== "mount") continue;

    const points = mountPointsOf({ resource, traits, parameters: readParameters(resource, configuration.input) });
    const file = files.find(({ path }) => isAnyWithin([path], points.filter(Boolean)));
    if (file !== undefined)
      return `${file.resource} cannot own ${file.path}: it is on ${resource.id}, which the cluster mounts, and moves with that.`;
  }

  const isTooMuch = files.reduce((sum, { size }) => sum + size, 0) > MAX_TOTAL_BYTES;
  return isTooMuch ? "The files of all resources would have more than 64 MiB. They are not meant for data." : undefined;
}

/** Why the files or credentials of this CIB are refused. */
export function refusedFiles(cib: Element): string | undefined {
  const configuration = childNamed(cib, "configuration");
  const sections = configuration?.children.filter(({ name }) => SECTIONS.includes(name)) ?? [];
  const pairs = sections.flatMap(nodeParametersIn);
  if (configuration === undefined || pairs.length === 0) return undefined;

  for (const pair of pairs) {
    const problem = pairProblem(pair, cib);
    if (problem !== undefined) return problem;
  }
  return sharedSetProblem(configuration, pairs) ?? placeProblem(cib);
}
