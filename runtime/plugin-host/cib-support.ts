// Redaction of secrets, and the plugins that a CIB uses. Loads no schemas.

export { Redactor, redact } from "./catalogue/redact.ts";
export { resourcesOf, usedPlugins } from "./catalogue/used.ts";
