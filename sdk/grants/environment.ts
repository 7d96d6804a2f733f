// Environment variables that make a program find, load or run other code. They would turn a permitted program into
// another one, so each needs its own permission (`permissions.env`).
//
// Passwords, addresses, names, limits and proxies are not listed and can be passed freely. `*` is a wildcard. For the
// meaning of a name, see the section ENVIRONMENT in its program's manual.

/** Grouped by the programs that read them. */
const NAMES: Readonly<Record<string, string>> = {
  "C library, loader": `LD_* DYLD_* LIBPATH SHLIB_PATH MALLOC_* GLIBC_* GCONV_PATH GETCONF_DIR LOCPATH NLSPATH NIS_PATH TZDIR
    HOSTALIASES RES_OPTIONS RESOLV_HOST_CONF LOCALDOMAIN *SAN_OPTIONS *_SYMBOLIZER_PATH`,
  shells: "PATH IFS ENV SHELL SHELLOPTS BASH* CDPATH FPATH PS4 PROMPT_COMMAND ZDOTDIR KSH_* HOME TMPDIR",
  "helpers that many programs start": `EDITOR VISUAL PAGER BROWSER *_EDITOR *_PAGER *_BROWSER *_SHELL *_ASKPASS *_RSH *_SSH *_SSH_COMMAND
    *_PRELOAD *_PASSCOMMAND *_PASSWORD_COMMAND RSH RMT FCEDIT`,
  "less, more, man, groff":
    "LESS LESSOPEN LESSCLOSE LESSKEY* LESSEDIT MORE MANPAGER MANOPT MANPATH MANROFF* GROFF_* TERMINFO* TERMCAP",
  "vim, emacs, screen": "VIM VIMINIT VIMRUNTIME EXINIT GVIMINIT MYVIMRC NVIM_* EMACS* SCREENRC SYSSCREENRC",
  "tar, zip, rsync, ftp":
    "TAR_OPTIONS ZIP ZIPOPT RSYNC_RSH RSYNC_CONNECT_PROG RSYNC_SHELL LFTP_HOME RCLONE_CONFIG RCLONE_*_SSH",
  "git, hg, svn, cvs": "GIT_* HG HGRCPATH HGMERGE HGEDITOR SVN_* CVS_* CVSEDITOR",
  "make, compilers": `MAKE MAKEFLAGS MFLAGS GNUMAKEFLAGS MAKEFILES CMAKE_* CFLAGS CXXFLAGS CPPFLAGS LDFLAGS GCC_* COMPILER_PATH
    LIBRARY_PATH CPATH *_INCLUDE_PATH PKG_CONFIG* CCACHE_* DISTCC_*`,
  perl: "PERL*",
  "python, pip": "PYTHON* PIP_* UV_* VIRTUAL_ENV IPYTHONDIR DJANGO_SETTINGS_MODULE",
  ruby: "RUBY* GEM_* BUNDLE_* BUNDLER_* IRBRC RAKEOPT",
  "node, deno, bun": `NODE_OPTIONS NODE_PATH NODE_V8_COVERAGE NODE_EXTRA_CA_CERTS NODE_REPL_* NODE_COMPILE_CACHE NODE_REDIRECT_WARNINGS NPM_* npm_*
    YARN_* PNPM_* COREPACK_* ELECTRON_* DENO_* BUN_*`,
  java: `JAVA_* _JAVA_OPTIONS *_JAVA_OPTS *_JAVA_OPTIONS JVM_* JDK_* JRE_HOME CLASSPATH CATALINA_HOME CATALINA_BASE CATALINA_OPTS MAVEN_* M2_HOME
    GRADLE_* ANT_* KAFKA_OPTS HADOOP_OPTS`,
  "php, lua, tcl, R": "PHPRC PHP_* COMPOSER* LUA_* TCL* TK_LIBRARY DOTDIR R_* GUILE_*",
  ".net, mono, powershell": "DOTNET_* CORECLR_* COMPlus_* MONO_* PSModulePath",
  "erlang, elixir, rabbitmq":
    "ERL_* ELIXIR_* MIX_* RABBITMQ_*ERL_ARGS RABBITMQ_*ENV_FILE RABBITMQ_CONFIG_FILE* RABBITMQ_PLUGINS_* RABBITMQ_HOME",
  "go, rust": `GOFLAGS GOROOT GOPATH GOPROXY GOENV GOTOOLCHAIN GOBIN GOCACHE* GOMODCACHE GOTMPDIR GOVCS GOAUTH GOWORK CGO_* RUSTC* RUSTFLAGS
    RUSTDOC* RUSTUP_* CARGO CARGO_*`,
  "awk, gdb, valgrind": "AWKPATH AWKLIBPATH DEBUGINFOD_* VALGRIND_*",
  "curl, wget, ssh, sudo": "CURL_* WGETRC SYSTEM_WGETRC SSH_* SUDO_*",
  "openssl, gnupg, kerberos, sasl, ldap": `OPENSSL_* SSL_* GNUPGHOME P11_KIT_* PKCS11_* SOFTHSM2_CONF KRB5_CONFIG SASL_PATH SASL_CONF_PATH
    LDAPCONF LDAPRC STRONGSWAN_CONF`,
  databases: "PSQLRC PGSYSCONFDIR MYSQL_HOME LIBMYSQL_PLUGIN* MARIADB_PLUGIN* SQLPATH ORACLE_PATH",
  "docker, podman, kubernetes": "DOCKER_CONFIG DOCKER_CLI_PLUGIN* CONTAINERS_*CONF* KUBECONFIG KUBECTL_* HELM_*",
  clouds: `AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE AWS_DATA_PATH AZURE_CONFIG_DIR AZURE_EXTENSION_DIR CLOUDSDK_PYTHON* CLOUDSDK_CONFIG
    GOOGLE_EXTERNAL_ACCOUNT_ALLOW_EXECUTABLES TF_CLI_* ANSIBLE_CONFIG ANSIBLE_LIBRARY ANSIBLE_*PLUGINS ANSIBLE_*PATH ANSIBLE_*EXECUTABLE`,
  "systemd tools, d-bus, libvirt": "SYSTEMD_* XDG_* DBUS_* LIBVIRT_* VIRSH_*",
  "GLib, GTK, Qt": "GIO_* GTK_* QT_* GST_* GDK_*",
  "ip, tc, iptables, nmap, snmp": `IP_LIB_DIR TC_LIB_DIR XTABLES_LIBDIR IPTABLES_LIB_DIR IP6TABLES_LIB_DIR NMAPDIR WIRESHARK_* SNMPCONFPATH
    SNMPDLMODPATH PATH_DHCLIENT_*`,
  "mount, lvm, samba": "LIBMOUNT_* LIBBLKID_* BLKID_FILE LVM_SYSTEM_DIR LIBSMB_PROG SMB_CONF_PATH",
  "mail, apt, rpm, apache":
    "MAILRC MAILCAPS APT_CONFIG DPKG_* RPM_CONFIGDIR APACHE_HTTPD APACHE_CONFDIR APACHE_ENVVARS APACHE_ULIMIT_MAX_FILES",
  "parallel, pdsh": "PARALLEL PARALLEL_* PDSH_* DSHPATH",
  "OCF scripts": "OCF_ROOT OCF_FUNCTIONS* OCF_LIB",
};

/** These default values are harmless. */
const HARMLESS = new Set(["OCF_ROOT=/usr/lib/ocf", "OCF_FUNCTIONS_DIR=/usr/lib/ocf/lib/heartbeat"]);

const CODE_LOADING = new RegExp(
  `^(${Object.values(NAMES)
    .join(" ")
    .split(/\s+/)
    .map((name) => name.replaceAll("*", ".*"))
    .join("|")})$`,
);
/** Bash treats other names as function definitions. */
const VARIABLE_NAME = /^[A-Za-z_]\w*$/;

/** Returns the variables that need a permission, as `NAME=value`. */
export function codeLoadingVariables(env: Readonly<Record<string, string>> = {}): string[] {
  return Object.entries(env)
    .filter(([name]) => CODE_LOADING.test(name) || !VARIABLE_NAME.test(name))
    .map(([name, value]) => `${name}=${value}`)
    .filter((variable) => !HARMLESS.has(variable));
}
