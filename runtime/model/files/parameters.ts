// The files and credentials of a resource, as its parameters name them. The node acts on these parameters itself, and
// no agent receives them. As parameters, they travel with each operation, and a change of them reloads the service.
//
//   file:/etc/nginx/nginx.conf = "root:root 0644 1447 DIGEST"
//   file:/etc/ssl/site.key     = "root:www-data 0640 1704 DIGEST private"
//   credential:db              = "secret:cluster:db-password"
//
// The digest names a content in the members' stores. See "Files" in docs/internals/replicated-state.md.

export const MAX_FILE_BYTES = 1024 * 1024;
export const MAX_TOTAL_BYTES = 64 * MAX_FILE_BYTES;
/** A private content begins with this many random bytes, so that nobody can guess it from its digest. */
export const SALT_BYTES = 32;
export const DIGEST_PATTERN = "^[0-9a-f]{64}$";

export const FILE_PREFIX = "file:";
/** See `appliesAtStart`. */
export const ALL_FILES = `${FILE_PREFIX}*`;
export const CREDENTIAL_PREFIX = "credential:";

/**
 * The meta attribute that lists the first versions of files whose change was taken back, each by `markOf`. A node that
 * has written one puts back what was there before.
 */
export const WITHDRAWN = "systole-withdrawn-files";
const MARK_CHARACTERS = 12;

const NAME = "[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}";
const OWNER = new RegExp(`^${NAME}(:${NAME})?$`);
const FILE_VALUE = /^(\S+) (0[0-7]{3}) (0|[1-9]\d{0,9}) ([0-9a-f]{64})( private)?$/;
/** Where systemd reads units and their drop-ins. */
const UNIT_DIRECTORY = /^\/(etc|run|lib|usr\/lib|usr\/local\/lib)\/systemd\/system\//;

type Parameters = Readonly<Record<string, string>>;

export interface OwnedFile {
  readonly path: string;
  /** USER, or USER:GROUP. */
  readonly owner: string;
  /** Four octal digits. */
  readonly mode: string;
  /** Of the file, without a salt. */
  readonly size: number;
  /** The SHA-256 of its content. */
  readonly digest: string;
  readonly isPrivate: boolean;
}

export function isFileParameter(name: string): boolean {
  return name.startsWith(FILE_PREFIX);
}

export function isCredentialParameter(name: string): boolean {
  return name.startsWith(CREDENTIAL_PREFIX);
}

export function isNodeParameter(name: string): boolean {
  return isFileParameter(name) || isCredentialParameter(name);
}

export function isUnitFile(path: string): boolean {
  return UNIT_DIRECTORY.test(path);
}

/**
 * Whether only a start applies this node parameter: systemd reads a unit and its credentials then. `restartNames` is
 * the list of the history entry. There, a file's name may have one "*", which stands for any text.
 */
export function appliesAtStart(name: string, restartNames: string): boolean {
  if (!isFileParameter(name)) return isCredentialParameter(name);
  const covers = (listed: string) => {
    const [head = "", tail] = listed.split("*");
    return tail === undefined ? name === head : name.startsWith(head) && name.endsWith(tail);
  };
  return isUnitFile(name.slice(FILE_PREFIX.length)) || restartNames.split(" ").some(covers);
}

export function isValidOwner(owner: string): boolean {
  return OWNER.test(owner);
}

export function parameterOf({ path, owner, mode, size, digest, isPrivate }: OwnedFile): [name: string, value: string] {
  return [`${FILE_PREFIX}${path}`, `${owner} ${mode} ${size} ${digest}${isPrivate ? " private" : ""}`];
}

/** Undefined for any other parameter, and for a malformed value, which no coordinator admits (rules.ts). */
export function fileOf(name: string, value: string): OwnedFile | undefined {
  const [, owner = "", mode = "", size, digest = "", mark] = (isFileParameter(name) && FILE_VALUE.exec(value)) || [];
  if (!isValidOwner(owner)) return undefined;
  return {
    path: name.slice(FILE_PREFIX.length),
    owner,
    mode,
    size: Number(size),
    digest,
    isPrivate: mark !== undefined,
  };
}

export function markOf({ digest }: Pick<OwnedFile, "digest">): string {
  return digest.slice(0, MARK_CHARACTERS);
}

/** `meta`: the meta attributes of a call. */
export function withdrawnIn(meta: Parameters): string[] {
  return meta[WITHDRAWN.replaceAll("-", "_")]?.match(/\S+/g) ?? [];
}

export function filesIn(parameters: Parameters): OwnedFile[] {
  return Object.entries(parameters).flatMap(([name, value]) => fileOf(name, value) ?? []);
}

/** The names of the node parameters that are added, changed or removed. */
export function changedNodeParameters(before: Parameters, after: Parameters): string[] {
  return Object.keys({ ...before, ...after }).filter((name) => isNodeParameter(name) && before[name] !== after[name]);
}

/** The bytes of a file, from its content. */
export function bytesOf({ isPrivate }: OwnedFile, content: Uint8Array): Uint8Array {
  return isPrivate ? content.subarray(SALT_BYTES) : content;
}
