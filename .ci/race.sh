# shellcheck shell=bash disable=SC2034,SC2154 # the steps use these variables, and lib.sh sets $work
# Which tests run with the race detector. The steps race-short, race and race-virtual divide them, so that each test runs
# once. The long step reads this file too, so that it does not repeat them.
module=$(go list -m)

# The step race-short has the packages in which concurrent requests meet, and these tests of whole clusters.
readonly short_packages=(client forward internal/engine internal/transport/{batch,dataconn,fastpath} owner/driver)
readonly short_node_tests=(
  TestCheckAllWhileNodesRestart
  TestCrash
  TestWritesAtOnceConverge
)

# The arithmetic of key exchanges and signatures shares no memory. Without the detector, a TLS handshake takes a third
# of the time.
race_flags=(-race)
for arithmetic in edwards25519 mlkem nistec sha3; do
  race_flags+=("-gcflags=crypto/internal/fips140/$arithmetic/...=-race=false -dwarf=false")
done

# The detector makes the tests of internal/node about eight times slower, and all of them would take over 20 minutes.
# So the steps skip the following tests. A test named beside one of them runs similar code. All other tests run, even
# those that call longtest.Skip.
readonly too_long=(
  TestAnyNodeMayReturnLateAfterAllStop
  TestClientsHoldsOutliveTheirNode
  TestClustersThatMeet
  TestOneNodeDecidesWhileAllStop
  TestRulesThatComeWithARollingRestart
  TestTheCostOfAChangeDoesNotDependOnTheNumberOfClients
  TestUsedUpKeysStayDeniedWhileTheOwnerIsSilent
  TestRestartDoesNotSkipTheSplitWait                   # see TestStopDuringTheSplitWaitKeepsCopies
  TestLawEntryPointsAgree                              # see TestEveryDoorSaysTheSame
  TestLawCheckAllIsManyChecks                          # see TestCheckAllWhileNodesRestart
  TestOneCounterWhicheverNodeIsAsked                   # see TestSameNumbersAtEveryNode
  TestDeniedRequestConsumesNothing                     # see TestSeveralAtTheDoors
  TestLongAnswersAreNotCharged                         # see TestEveryDoorSaysTheSame
  TestClientReservesAndSettles                         # see TestClientsHoldsOutliveTheirStreams
  TestHoldsEndWithTheirClient                          # see TestClientsHoldsOutliveTheirStreams
  TestHoldsOutliveTheirOwners                          # see TestHoldsEndWithTheirRequester
  TestRegionsShareALimit                               # see TestRegionsComeAndGo
  TestRegionsThatDoNotFitKeepTheirParts                # see TestRegionsComeAndGo
  TestRequestsThatAnotherLimitRefusesCostNoGlobalUnits # see TestRegionsComeAndGo
  TestGoingOverToHashedNames                           # see TestBothNamesAreToldOnce
  TestRulesThatComeWithOtherNodes                      # see TestRulesThatChangeOnRunningNodes
  TestAPartitionWithAWriteOnEachSideHeals              # see TestWritesAtOnceConverge
  TestAChangeIsInForceEverywhereWithinASecond          # see TestWritesAtOnceConverge
  TestPlaceOutlivesTheSecret                           # see TestRotation
  TestRotationByRestarts                               # see TestRotation
  TestRotationBesideAPartition                         # see TestRotation
  TestHastyRotation                                    # see TestRotation
  TestClockSetBackAndNobodyThere                       # see TestFastRestart
  TestUsedStaysUsed                                    # see TestUsedStaysUsedWhenAllStop
  TestNodesThatFindEachOtherLateBeginOnce              # see TestNodesThatStartAtOnceBeginAlike
)

# Each run of these simulations has a single goroutine; the tests only start several runs in parallel.
readonly simulations='chaos/sim|internal/lease'

# These slow tests of other packages also have a single goroutine.
readonly sequential=(
  TestLawOneCounterAdmitsAllUses TestARegionHasToWaitForALargerPart TestRegionsRefuseLittle # region
  TestHowLargeAGuessShouldBe # ringlimittest
)

# These packages run only in their callers' goroutines, and so do most of their tests. There the detector has nothing
# to find, so the race step runs only the tests that concurrent_tests prints.
readonly passive=(internal/hold owner owner/transfer ring internal/rules/match)

readonly starts_goroutine='(^[[:space:]]*|[{;] )go [[:alnum:]_.]*[[(]|[.]Go[(]|AfterFunc[(]|Parallel[(]|exec[.]Command'

# concurrent_tests DIRECTORY prints the tests that start a goroutine or a bubble, either themselves or through other
# functions in the directory. Any mention of a function's name counts as a call.
concurrent_tests() {
  awk -v starts="$starts_goroutine|bubble[.]" '
    /^func / { name = $0; sub(/^func (\([^)]*\) )?/, "", name); sub(/[[(].*/, "", name) }
    /^(var|const|type) / { name = $2 }
    /^[ \t]*\/\// { next }
    $0 ~ starts { concurrent[name] }
    { words = $0; gsub(/[^[:alnum:]_]+/, " ", words); mentions[name] = mentions[name] " " words " " }
    END {
      do {
        found = 0
        for (caller in mentions) {
          if (!(caller in concurrent) && calls_concurrent(caller)) { concurrent[caller]; found = 1 }
        }
      } while (found)
      for (name in concurrent) if (name ~ /^(Test|Fuzz|Example)/) print name
    }
    function calls_concurrent(caller, callee) {
      for (callee in concurrent) if (index(mentions[caller], " " callee " ")) return 1
      return 0
    }' "$1"/*.go | sort
}

# packages_with_goroutines PATHSPEC... prints the import path of each package in which these files can start a goroutine.
packages_with_goroutines() {
  git grep --untracked -lE "$starts_goroutine" -- "$@" |
    sed "s|^|$module/|; s|/[^/]*$||" | sort -u
}

# concurrent_packages prints the packages whose tests can run in more than one goroutine: the tests start one, or
# they link a package that does. Package net stands for the servers and clients of all libraries.
concurrent_packages() {
  local program imports package
  packages_with_goroutines '*_test.go' >"$work/in-tests"
  packages_with_goroutines '*.go' ':!*_test.go' >"$work/in-code"
  echo net >>"$work/in-code"
  GOFLAGS=$common_flags CGO_ENABLED=1 go list -race -test -f '{{.ImportPath}} {{join .Deps " "}}' ./... | while read -r program imports; do
    [[ $program == *.test ]] || continue
    package=${program%.test}
    if grep -qxF "$package" "$work/in-tests" || grep -qxFf "$work/in-code" <<<"${imports// /$'\n'}"; then
      echo "$package"
    fi
  done
}

# race_packages prints the packages that run whole with the detector. The packages doctest and typecheck only look
# concurrent, because they run the go command.
race_packages() {
  local left_out="internal/repocheck/doctest internal/repocheck/typecheck $simulations ${passive[*]}"
  concurrent_packages | grep -vxE "$module/(${left_out// /|})"
}

# any_of NAME... prints a regular expression that matches exactly these names.
any_of() (IFS='|' && echo "^($*)\$")

# The detector needs cgo. Programs that the tests build do not, so they reuse what the other steps compiled. By default,
# a program with the detector sleeps for a second before it exits, and the command's tests start hundreds.
race_test() { CGO_ENABLED=1 GORACE=atexit_sleep_ms=10 go test "${race_flags[@]}" -exec 'env CGO_ENABLED=0' "$@"; }

# virtual_node_tests prints the tests for the step race-virtual: those of internal/node that run in virtual time, except
# short_node_tests. Such a test calls bubble.Test, either itself or through helpers that take t as their first argument.
virtual_node_tests() {
  awk '
    /^[a-z]/ { name = "" }
    /^func [[:alpha:]]/ { name = $2; sub(/[[(].*/, "", name) }
    name != "" { body[name] = body[name] $0 }
    END {
      virtual["bubble.Test"]
      do {
        found = 0
        for (caller in body) if (!(caller in virtual) && calls_virtual(caller)) { virtual[caller]; found = 1 }
      } while (found)
      for (name in virtual) if (name ~ /^Test/) print name
    }
    function calls_virtual(caller, callee) {
      for (callee in virtual) if (index(body[caller], "\t" callee "(t,")) return 1
      return 0
    }' internal/node/*_test.go | grep -vE "$(any_of "${short_node_tests[@]}")" | sort
}
