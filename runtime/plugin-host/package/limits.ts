// Size and time limits of plugin packages that several modules share.

export const MAX_BUNDLE_BYTES = 4 * 1024 * 1024;

/** The largest package.json or deno.json. */
export const MAX_SETTINGS_BYTES = 1024 * 1024;

/** The longest shadow run, in which a new version of a plugin is compared with the current one before an update. */
export const MAX_SHADOW_MS = 3_600_000;
