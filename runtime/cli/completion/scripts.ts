// The completion scripts of each shell. They query the program for every completion, so they never become outdated.

import type { Shell } from "./types.ts";

/** bash splits words at `=` and `:`, so it passes the whole line. Without candidates, it completes file names. */
const BASH = `_systole() {
  COMPREPLY=()
  local word
  while IFS= read -r word; do
    COMPREPLY+=("$word")
  done < <(systole completion bash -- "\${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
  if [[ \${#COMPREPLY[@]} -gt 0 && \${COMPREPLY[0]} == *= ]]; then
    compopt -o nospace
  fi
}
complete -o default -F _systole systole
`;

/** When autoloaded, the script runs during the first completion and must serve it. */
const ZSH = `#compdef systole
_systole() {
  local -a found open
  found=("\${(@f)$(systole completion zsh -- "\${(@)words[1,CURRENT]}" 2>/dev/null)}")
  found=(\${found:#})
  if (( ! $#found )); then
    _files
    return
  fi
  open=(\${(M)found:#*=})
  found=(\${found:#*=})
  (( $#open )) && compadd -S '' -a open
  (( $#found )) && compadd -a found
}
if [[ $funcstack[1] == _systole ]]; then _systole "$@"; else compdef _systole systole; fi
`;

const FISH = `function __systole_complete
    set -l typed (commandline -opc)
    set -l word (commandline -ct)
    set -l found (systole completion fish -- $typed "$word" 2>/dev/null)
    if test (count $found) -gt 0
        printf '%s\\n' $found
    else
        __fish_complete_path "$word"
    end
end
complete -c systole -f -a '(__systole_complete)'
`;

export const SCRIPTS: Readonly<Record<Shell, string>> = { bash: BASH, zsh: ZSH, fish: FISH };
