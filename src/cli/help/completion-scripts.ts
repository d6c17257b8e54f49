/**
 * The scripts of `quorlite completion`. Each passes the words up to the cursor back to that
 * command, so a saved script knows the options of later releases. The form of that call and of its
 * answer must therefore stay. No script evaluates what the user has typed.
 */

const BASH = `# Completion of quorlite for bash 4 or newer.
_quorlite() {
  local line=\${COMP_LINE:0:COMP_POINT} words=() piece answer
  # bash also splits at = and :, so join the pieces that no space separates.
  for piece in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ \${#words[@]} = 0 || $line = [[:space:]]* ]]; then words+=(''); fi
    line=\${line#"\${line%%[![:space:]]*}"}
    words[\${#words[@]}-1]+=\${line:0:\${#piece}}
    line=\${line:\${#piece}}
  done
  mapfile -t answer < <(quorlite completion bash -- "\${words[@]:1}" 2>/dev/null)
  COMPREPLY=()
  case \${answer[0]-} in
    files) compopt -o default ;;
    directories) compopt -o dirnames ;;
    programs)
      compopt -o filenames
      mapfile -t COMPREPLY < <(compgen -c -- "$2")
      ;;
    words) for piece in "\${answer[@]:1}"; do COMPREPLY+=("\${piece%%$'\\t'*}"); done ;;
  esac
}
complete -F _quorlite quorlite
`;

const ZSH = `#compdef quorlite
_quorlite() {
  local -a answer offered
  answer=("\${(@f)$(quorlite completion zsh -- "\${(@)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}")
  compset -P 1 '--*='
  case $answer[1] in
    files) _files ;;
    directories) _files -/ ;;
    programs) _command_names -e ;;
    words)
      offered=(\${\${answer[2,-1]%$'\\t'}/$'\\t'/:})
      _describe quorlite offered
      ;;
  esac
}
# In $fpath, this file is the body of the function.
if [[ $zsh_eval_context[-1] = loadautofunc ]]; then
  _quorlite "$@"
else
  compdef _quorlite quorlite
fi
`;

const FISH = `# Completion of quorlite for fish.
function __quorlite_complete
    set -l words (commandline -opc)
    set -e words[1]
    set -l typed (commandline -ct)
    set -l answer (quorlite completion fish -- $words "$typed" 2>/dev/null)
    set -l flag (string match -r -- '^--[^=]*=' "$typed")
    switch "$answer[1]"
        case files
            # For an unknown command, fish lists files.
            complete -C "__quorlite_files $typed"
        case directories
            complete -C "__quorlite_files $typed" | string match -- '*/'
        case programs
            complete -C "$typed"
        case words
            set -e answer[1]
            string join -- \\n "$flag"$answer
    end
end
complete -c quorlite -f -a '(__quorlite_complete)'
`;

/** The script for each shell. */
export const COMPLETION_SCRIPTS: ReadonlyMap<string, string> = new Map([
  ['bash', BASH],
  ['zsh', ZSH],
  ['fish', FISH],
]);
