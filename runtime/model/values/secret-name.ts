// Recognises a secret by its name. This is apart from ../secrets.ts, so that `systole status` starts without loading
// the redaction of CIBs.

const NAME = /pass|community|secret|token|credential|key|kg$/i;
/**
 * Transient attributes whose name contains a resource id, which may look like the name of a secret: `master-keycloak`.
 */
const PER_RESOURCE =
  /^(?:master|fail-count|last-failure|systole-(?:report|refused|crashes|carrier)|replication)-([^#]+)/;

/** The parameter of a file, such as `file:/etc/site.key`, holds no content. */
export function isSecretName(name: string): boolean {
  return NAME.test(name) && !name.startsWith("file:/");
}

/** The resource that a transient attribute would describe, by its name. */
export function resourceOfAttribute(name: string): string | undefined {
  return PER_RESOURCE.exec(name)?.[1];
}
