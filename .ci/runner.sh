# shellcheck shell=bash
# What .ci/run and .ci/nightly have in common: their arguments, the timing of each step, and the summary.
# Before it calls these functions, a script sets the directory of its steps, and the array of all their names.
declare steps_directory
declare -a all

keep_going=false
every_step=false
chosen=() # the steps that the arguments name

CI_RESULTS=$(mktemp -d)
export CI_RESULTS
trap 'rm -rf "$CI_RESULTS"' EXIT

refuse() {
  echo "$0: $*" >&2
  exit 2
}

list() {
  local name
  for name in "${all[@]}"; do
    printf '%-12s %s\n' "$name" "$(sed -n '2s/^# //p' "$steps_directory/$name")"
  done
}

# read_arguments SCRIPT ARGUMENT... sets keep_going, every_step and chosen. The first comment in SCRIPT is its help.
read_arguments() {
  local script=$1 file argument
  shift
  for file in "$steps_directory"/*; do
    [[ " ${all[*]} " == *" ${file##*/} "* ]] || refuse "$file would never run; add it to a list in $script"
  done
  for argument in "$@"; do
    case $argument in
    --list) list && exit ;;
    --help | -h) sed -n '2,/^set /s/^# \{0,1\}//p' "$script" && exit ;;
    --all) every_step=true ;;
    --keep-going) keep_going=true ;;
    -*) refuse "unknown flag $argument; see $script --help" ;;
    *)
      [ -f "$steps_directory/$argument" ] || refuse "unknown step '$argument'; see $script --list"
      chosen+=("$argument")
      ;;
    esac
  done
  if $every_step && [ ${#chosen[@]} != 0 ]; then refuse "give either --all or the names of steps"; fi
}

# run_steps NAME... records the elapsed time and the CPU time of each step, and its name if it fails.
run_steps() {
  local name result timing=$CI_RESULTS/timing.$1 TIMEFORMAT='%0R s (CPU: %0U s user, %0S s system)'
  for name in "$@"; do
    printf '\n--- %s\n' "$name"
    result=
    # time counts every child of its shell that ends meanwhile. In a subshell, the step is the only child.
    if ! (time "$steps_directory/$name" 2>&1) 2>"$timing"; then
      result=', FAILED'
      echo "$name" >>"$CI_RESULTS/failed"
    fi
    printf '%s: %s%s\n' "$name" "$(<"$timing")" "$result" | tee -a "$CI_RESULTS/summary"
    [ -z "$result" ] || $keep_going || return 1
  done
}

# summarize STATUS prints the results of all steps. It exits with 1 if STATUS is not 0, or if a step has failed.
summarize() {
  if [ "$1" != 0 ] || [ -e "$CI_RESULTS/failed" ]; then
    printf '\n--- failed after %d s\n' "$SECONDS"
    cat "$CI_RESULTS/summary"
    printf '\nFAILED: %s\n' "$(xargs <"$CI_RESULTS/failed")" >&2
    exit 1
  fi
  printf '\n--- all passed in %d s\n' "$SECONDS"
  cat "$CI_RESULTS/summary"
}
