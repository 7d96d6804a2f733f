// Entry point for validating plugin manifests, parameters and permissions.

export { isFlag } from "./capabilities/grants.ts";
export { API_VERSIONS } from "./catalogue/api-version.ts";
export { checkManifest, type Manifest } from "./catalogue/manifest.ts";
export { describeParameters, missingParameters, readParameters } from "./catalogue/parameters.ts";
export {
  PACEMAKER_SECRETS_DIRECTORY,
  readPacemakerFile,
  referencedFile,
  resolveSecrets,
} from "./catalogue/secret-references.ts";
export { summarize } from "./catalogue/summary.ts";
