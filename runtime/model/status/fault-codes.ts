// The problem codes that several modules name. They are kept apart from the schema, which `systole status` must not
// load.

/** The code of the problems that the comparison of files finds. */
export const MISSING_FILE = "missing-file";
/** The code for a full state disk. It is reported for the sake of the alert: a status finds the problem itself. */
export const DISK_LOW = "disk-low";
/** The code for a defect that makes the loss of a node fatal, if no other problem names that defect. */
export const FAILOVER_FAILS = "failover-fails";
