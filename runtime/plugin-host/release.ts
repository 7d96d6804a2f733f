// Entry point for the paths of the release's files.

export { releaseFile } from "./package/release-file.ts";
