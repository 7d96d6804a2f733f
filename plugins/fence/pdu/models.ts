// OIDs for reading, switching and naming the outlets of each PDU family.
// The values come from the vendor MIB that `mib` names. A wrong one could read "off" for an outlet that is on.

/** Columns are OIDs, to which the outlet's index is appended. */
export interface Model {
  readonly mib: string;
  /** Any other value, such as a pending change, is neither on nor off. */
  readonly state: { readonly column: string; readonly on: number; readonly off: number };
  readonly on: { readonly column: string; readonly value: number };
  readonly off: { readonly column: string; readonly value: number };
  readonly names: string;
  /** The OID of an outlet's active power. Only models that meter each outlet have a value there. */
  readonly watts?: (index: string) => string;
}

const APC = "1.3.6.1.4.1.318.1.1";
const EATON = "1.3.6.1.4.1.534.6.6";
const RARITAN = "1.3.6.1.4.1.13742.6";
const CYBERPOWER = "1.3.6.1.4.1.3808.1.1.3.3";
const SERVER_TECHNOLOGY = "1.3.6.1.4.1.1718";

/** The commands of a model that switches through one column. `on` and `off` are the values to write. */
const both = (column: string, on: number, off: number) => ({ on: { column, value: on }, off: { column, value: off } });

/** A device belongs to the first family whose state column it has. */
export const MODELS: readonly Model[] = [
  {
    mib: "PowerNet-MIB, rPDU (APC)",
    state: { column: `${APC}.12.3.5.1.1.4`, on: 1, off: 2 },
    ...both(`${APC}.12.3.3.1.1.4`, 1, 2),
    names: `${APC}.12.3.5.1.1.2`,
    watts: (index) => `${APC}.26.9.4.3.1.7.${index}`,
  },
  {
    mib: "PDU2-MIB (Raritan)",
    state: { column: `${RARITAN}.4.1.2.1.3`, on: 7, off: 8 },
    ...both(`${RARITAN}.4.1.2.1.2`, 1, 0),
    names: `${RARITAN}.3.5.3.1.3`,
    watts: (index) => `${RARITAN}.5.4.3.1.4.${index}.5`,
  },
  {
    mib: "EATON-EPDU-MA-MIB (Eaton)",
    state: { column: `${EATON}.6.1.2.2.1.3`, on: 1, off: 0 },
    ...both(`${EATON}.6.1.2.2.1.3`, 1, 0),
    names: `${EATON}.6.1.2.2.1.2`,
  },
  {
    mib: "PowerNet-MIB, rPDU2 (APC)",
    state: { column: `${APC}.26.9.2.3.1.5`, on: 2, off: 1 },
    ...both(`${APC}.26.9.2.4.1.5`, 1, 2),
    names: `${APC}.26.9.2.3.1.3`,
    watts: (index) => `${APC}.26.9.4.3.1.7.${index}`,
  },
  {
    mib: "EATON-EPDU-MIB (Eaton)",
    state: { column: `${EATON}.7.6.6.1.2`, on: 1, off: 0 },
    // Delay in seconds.
    on: { column: `${EATON}.7.6.6.1.4`, value: 0 },
    off: { column: `${EATON}.7.6.6.1.3`, value: 0 },
    names: `${EATON}.7.6.1.1.3`,
    watts: (index) => `${EATON}.7.6.5.1.3.${index}`,
  },
  {
    mib: "CPS-MIB (CyberPower)",
    state: { column: `${CYBERPOWER}.5.1.1.4`, on: 1, off: 2 },
    ...both(`${CYBERPOWER}.3.1.1.4`, 1, 2),
    names: `${CYBERPOWER}.5.1.1.2`,
    watts: (index) => `${CYBERPOWER}.5.1.1.8.${index}`,
  },
  {
    mib: "Sentry4-MIB (Server Technology)",
    state: { column: `${SERVER_TECHNOLOGY}.4.1.8.3.1.1`, on: 1, off: 2 },
    ...both(`${SERVER_TECHNOLOGY}.4.1.8.5.1.2`, 1, 2),
    names: `${SERVER_TECHNOLOGY}.4.1.8.2.1.3`,
    watts: (index) => `${SERVER_TECHNOLOGY}.4.1.8.3.1.7.${index}`,
  },
  {
    mib: "Sentry3-MIB (Server Technology)",
    state: { column: `${SERVER_TECHNOLOGY}.3.2.3.1.5`, on: 1, off: 0 },
    ...both(`${SERVER_TECHNOLOGY}.3.2.3.1.11`, 1, 2),
    names: `${SERVER_TECHNOLOGY}.3.2.3.1.3`,
    watts: (index) => `${SERVER_TECHNOLOGY}.3.2.3.1.14.${index}`,
  },
];
