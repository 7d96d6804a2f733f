// Recognises other programs' files that users pass instead of a CIB, and says how to get the CIB.

interface ForeignFile {
  readonly sign: RegExp;
  readonly is: string;
}

/** The keywords that start a crmsh line. */
const CRMSH =
  "node|primitive|group|clone|ms|bundle|location|colocation|order|property|rsc_template|rsc_defaults|op_defaults|fencing_topology|rsc_ticket|tag";

/** The first match wins. */
const FILES: readonly ForeignFile[] = [
  {
    sign: /^\s*totem\s*\{/m,
    is: 'a corosync.conf. "systole import FILE" makes the configuration of a node from it. Get the CIB with: cibadmin --query > cib.xml',
  },
  {
    sign: /^\s*\{[\s\S]*"(stateDirectory|keyFile)"\s*:/,
    is: 'the configuration file of a node. Check it with "systole node --check FILE"',
  },
  {
    sign: /^\s*\{[\s\S]*"(primitives|clones|groups|resources|bundles)"\s*:/,
    is: "JSON, as pcs prints it. Get the CIB with: pcs cluster cib cib.xml",
  },
  { sign: /^\s*[[{]/, is: "JSON. A CIB is XML" },
  {
    sign: /^(Cluster Name:|\s*Resource: \S+ \(class=)/m,
    is: "the text of pcs. Get the CIB with: pcs cluster cib cib.xml",
  },
  {
    sign: /^\s*(\* )?(Cluster Summary:|Stack: )/m,
    is: "the status of a cluster. Get the CIB with: cibadmin --query > cib.xml",
  },
  {
    sign: new RegExp(`^\\s*(#[^\\n]*\\n\\s*)*(${CRMSH})[ :]`),
    is: "the text of crmsh. Get the CIB with: crm configure show xml > cib.xml",
  },
];

/** Describes a non-XML text, as the end of a sentence; undefined if it is not recognised. */
export function foreignFile(text: string): string | undefined {
  return text.trimStart().startsWith("<") ? undefined : FILES.find(({ sign }) => sign.test(text))?.is;
}
