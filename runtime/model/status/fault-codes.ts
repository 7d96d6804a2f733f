// The codes of faults that several modules name. They are apart from the schema, which `systole status` must not load.

/** The code of the faults that the comparison of files finds. */
export const MISSING_FILE = "missing-file";
/** The code of the fault for a full state disk. It is there for the alert: a status finds the problem itself. */
export const DISK_LOW = "disk-low";
/** The code of the fault for a loss that a defect makes fatal, if no other fault names that defect. */
export const FAILOVER_FAILS = "failover-fails";
