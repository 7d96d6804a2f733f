// Entry point for opening, bundling, checking and storing plugin packages.

export { TrustStore } from "./capabilities/network/trust-store.ts";
export { type Bundle, bundlePackage } from "./package/bundler.ts";
export { moduleProblem, refuseOpenBundle } from "./package/closed.ts";
export { codeFrame } from "./package/code-frame.ts";
export { digestOf } from "./package/digest.ts";
export { buildProblem, readOwnFile } from "./package/own-file.ts";
export { PACKED_DIRECTORY, PACKED_FILES } from "./package/packed.ts";
export { releaseModule } from "./package/release-module.ts";
export { openPackage, openTarball, type PackageSource } from "./package/source.ts";
export { standaloneScript } from "./package/standalone.ts";
export { INJECTED_GLOBALS, STANDARD_DIRECTORY, standardModule } from "./package/standard-modules.ts";
export { readTar, TARBALL_LIMITS } from "./package/tarball.ts";
export { trustedSource } from "./package/trusted.ts";
export { withWorkspace } from "./package/workspace.ts";
export { isSandboxGlobal } from "./sandbox/guest/lockdown.ts";
export { bundleDirectory, openBundleStore } from "./trust/store.ts";
