#!/usr/bin/env bash
# Proves that the tests notice: puts every fault of internal/base/mutant into Parley,
# one at a time, and runs the tests that must catch it. Prints a table, with the seeds
# that the simulator needed. Each test is also run without a fault, and must pass.
# Usage: scripts/mutants.sh [--quick] [FAULT...]. With --quick, only a simulator runs, with 10 seeds.
set -euo pipefail
cd "$(dirname "$0")/.."

# fault, package, test, setting. A test that says "survives" must pass with the
# fault alive: it is one that Parley repairs. A test that times out has caught its fault only if it says "hangs".
tests() {
	cat <<-'END'
		cut-before-segment       engine        TestCrash
		cut-past-log             engine        TestOneState
		linked-again             engine        TestOneState
		replay-skipped           engine        TestOneState
		ack-before-write         wal           TestPowerCut
		ack-before-write         internal/test/crashtest  TestFailedWrites      PARLEY_TAGS=mutants
		dir-sync-forgotten       wal           TestPowerCut
		dir-sync-forgotten       engine        TestCrash
		epoch-reused             wal           TestTornWrite
		two-frames-in-one-write  wal           TestTornWrite
		option-in-apply          internal/test/sim  TestPowerCuts               PARLEY_SEEDS=60
		disk-in-apply            internal/test/sim  TestTruncatingLogUnderChat  PARLEY_SEEDS=60
		disk-in-apply            internal/chat          TestMetamorphic
		delete-before-commit     engine        TestLogOutlastsTheCommit
		number-out-of-order      engine        TestDecide
		data-only-under-old-rules  internal/chat        TestDataOnlyNeedsRules5
		stale-mark-taken         internal/chat          TestStaleMark
		join-not-dated           internal/verify        TestHeirWithOpenHistory
		repeat-refused-as-invalid  internal/test/apitest  TestRepeatsGetTheFirstAnswer  PARLEY_TAGS=mutants
		erasure-forgotten        engine        TestErase
		log-not-renewed          engine        TestErase
		heir-not-reported        internal/rest          TestCopyFromEventsEqualsTheAdminAPI
		user-event-dropped       internal/rest          TestCopyFromEventsEqualsTheAdminAPI
		direct-settings-dropped  internal/rest          TestCopyFromEventsEqualsTheAdminAPI
		block-not-marked         internal/events  TestWhatABlockHidesIsMarked
		push-dropped             gateway       TestLostPushesAreTold       survives
		clock-jump-accepted               internal/test/clustersim  TestCluster  PARLEY_SEEDS=200
		repair-removes-first              internal/test/clustersim  TestSelfRepair  PARLEY_SEEDS=20
		repair-without-delay              internal/test/clustersim  TestSelfRepair  PARLEY_SEEDS=20
		repair-during-outage              internal/cluster/placement  TestRepairWaitsForAnOutage
		repair-of-a-zone                  internal/cluster/placement  TestRepairWaitsForAZone
		repair-without-majority           internal/cluster/placement  TestRepairNeedsAMajority
		repair-trusts-controller          internal/cluster/placement  TestRepairAsksTheLeaders
		repair-unlimited                  internal/test/clustersim  TestSelfRepair  PARLEY_SEEDS=40
		repair-fights-plan                internal/cluster/placement  TestRepairGivesWay
		repair-ignores-pause              internal/cluster/placement  TestRepairGivesWay
		repair-during-upgrade             internal/cluster/placement  TestRepairGivesWay
		repair-balances-at-once           internal/cluster/placement  TestLeadersReturnToAStableNode
		repair-without-margin             internal/cluster/placement  TestBalanceByBytesAndLoadComesToRest
		repair-parent-first               internal/cluster/placement  TestRepairTakesChildrenFirst
		clock-restart-accepts-jump        internal/base/clock  TestRestartsDuringAJumpOfAllClocks
		clock-restart-accepts-jump        internal/test/clustersim  TestCluster  PARLEY_SEEDS=200
		clock-pause-is-a-jump             internal/base/clock  TestPausedMachine
		replica-refusal-unconfirmed       node    TestCutOffLeaderGivesNoFinalAnswer
		replica-seals-alone               engine  TestReplicatedTiersSeals
		replica-archive-deletes-unlogged  engine  TestReplicatedTiersDeposedLeader
		replica-flags-override-log        node    TestClusterSettings
		replica-deletes-unlogged          internal/cluster/valuestore  TestSharedMediaDeposedLeader
		split-child-recreated             internal/cluster/replica  TestChildIsMadeOnce
		split-skipped-for-snapshot        internal/cluster/replica  TestSplitPrecedesSnapshot
		split-foreign-applied             engine  TestCommandAfterSplit
		split-foreign-data-kept           engine  TestSplitPurges
		split-shared-object-deleted       engine  TestSplitPurges
		replica-votes-before-sync         internal/cluster/replica  TestVoteWaitsForTheStateFiles
		replica-members-before-sync       internal/cluster/replica  TestChangeOfMembersWaitsForTheStateFiles
		replica-trims-before-sync         internal/cluster/replica  TestLogFilesOutlastTheStateThatNeedsThem
		replica-silence-unnoticed         internal/cluster/replica  TestFailoverOfRestingGroups
		replica-stop-unannounced          internal/cluster/replica  TestReportOfAStoppedLeaderGivesNoRest
		replica-rests-on-old-report       internal/cluster/replica  TestReportOfAStoppedLeaderGivesNoRest
		replica-confirm-ignores-term      internal/cluster/replica  TestDeposedLeaderIsNotConfirmed
		replica-confirm-joins-late        internal/cluster/replica  TestDeposedLeaderIsNotConfirmed
		replica-confirm-old-answer        internal/cluster/replica  TestDeposedLeaderIsNotConfirmed
		recovery-fence-ignored            internal/cluster/member  TestRecoverFromOneSurvivor
		recovery-fence-not-learned        internal/cluster/member  TestRecoverFromOneSurvivor
		recovery-fence-forgotten          internal/cluster/member  TestRecoverFromOneSurvivor
		recovery-deletes-early            internal/cluster/member  TestRecoverFromOneSurvivor
		recovery-drops-log                internal/cluster/member  TestRecoverFromOneSurvivor
		recovery-ignores-majority         internal/cluster/recovery/coordinator  TestWhatCountsAsLost
		move-while-original-runs          internal/cluster/member  TestNewAddress
		move-keeps-old-address-heard      internal/cluster/replica  TestMemberCountsAtOneAddress
		split-id-lost-in-crash            internal/cluster/replica  TestIDIsPassedExactlyOnce
		split-id-passed-twice             internal/cluster/replica  TestIDIsPassedExactlyOnce
		split-missed-joins-anew           internal/cluster/member  TestNodeMissesASplit
		split-parent-leaves-early         internal/cluster/placement  TestVoterStaysUntilItRunsTheChild
		route-never-relays                internal/cluster/member  TestBrokenLinkIsRelayed
		shard-joined-before-split         internal/cluster/member  TestParentCoversItsChild
		node-starts-from-copy             node    TestClusterIsNotPutBackFromACopy
		node-ignores-dev-mode             node    TestDevNodeIsRefusedByProductionCluster
		shard-settings-not-polled         node    TestSettingsReachAllShards
		shard-call-range-unchecked        internal/shard  TestStaleMapGivesNoPartialAnswer
		gateway-order-ignores-term        internal/routing/link    TestSessionsAreOrderedAcrossLeaders
		gateway-resends-nothing           internal/routing/link    TestFailoverResendsInOrder
		gateway-trusts-refusal            internal/routing/link    TestRefusalOfAResentSend
		merge-skips-finished              internal/routing/merge  TestSyncAgainstModel
		merge-trusts-resumed              internal/routing/merge  TestSplitDuringAListing
		merge-forgets-left                internal/routing/merge  TestSyncAgainstModel
		route-forgets-uncertain           internal/routing/route  TestSplitMovesHeldRequestsInOrder
		route-watch-overtaken             internal/routing/route  TestWatch
		route-skips-audit                 internal/routing/route  TestShardDown
		registry-hides-failure            internal/routing/registry  TestFailover
		check-trusts-cache                internal/routing/registry  TestReachesDropsAStaleLookup
		check-ignores-entry               node  TestSyncAttachesOnlyWhereNeeded
		check-ignores-channels            node  TestSyncAttachesOnlyWhereNeeded
		registry-ignores-loss             node  TestConnectionRegistry
		registry-skips-audit              node  TestConnectionRegistry
		shard-invalidation-not-awaited    internal/shard/directory  TestHomeWaitsForSilentCache
		shard-inherited-lease-ignored     internal/shard/directory  TestDeposedHomeGrantsNoLease
		shard-lease-unconfirmed           internal/shard/directory  TestDeposedHomeGrantsNoLease
		shard-lease-never-ends            internal/shard/directory  TestHomeWaitsForSilentCache
		shard-lookup-race-ignored         internal/shard/directory  TestLookupRacesChange
		shard-renewal-unconfirmed         internal/shard/directory  TestNodeRenewsNoLeaseOfDeposedHome
		shard-renewal-ignores-term        internal/shard/directory  TestNodeRenewsNoLeaseOfEarlierTerm
		shard-renewal-awaits-hung         internal/shard/directory  TestHungHomeHoldsUpNoOtherLease
		shard-cache-outlives-erasure      internal/shard/directory  TestNewLeaderIgnoresNamesFromBeforeAnErasure
		leader-publishes-unconfirmed      internal/leader/status TestHungHomeLosesItsSubscriptions
		shard-privacy-fails-open          internal/chat  TestShardsHideReads
		shard-partition-not-recorded      internal/chat  TestShardsRecordPartitions
		shard-erasure-skips-silent        internal/chat  TestShardStopsDuringErasure
		shard-revocation-stays-home       internal/chat  TestShardsRevokeKeys
		shard-sweeps-foreign-file         internal/media TestSplitKeepsTheOtherHalfsFiles
		shard-quota-not-at-home           internal/media TestLimitsSpanShards
		shard-publishes-foreign-event     node  TestRESTAcrossShards
		shard-key-change-not-awaited      node  TestRESTAcrossShards
		shard-push-address-kept           node  TestRESTAcrossShards
		shard-feed-skips-silent           node  TestRESTWhileAShardIsDown  PARLEY_LONG=1
		shard-sync-order-unstable         internal/chat  TestShardReturnsDuringSync
		replica-trims-unshipped           internal/cluster/replica  TestUnshippedEntriesOutlastTheLeader
		shard-log-skips-notices           internal/backup/shardlog  TestErasuresPrecedeTheirEntries
		shard-log-trusts-any-claim        internal/backup/shardlog  TestIdleIsNotMissing
		shard-log-trusts-its-start        internal/backup/shardlog  TestGapAfterPruning
		shard-log-ignores-forks           internal/backup/shardlog  TestReplacedHistory
		restore-serves-one-copy           node  TestRestoreByShard
		restore-keeps-partition-sets      node  TestBackupOfShards
		restore-skips-unknown-users       node  TestBackupOfShards
		leader-name-left-empty            internal/leader TestPushesWaitForUsers
		leader-push-overtakes             internal/leader TestPushesWaitForUsers
		leader-receipt-not-held           internal/leader TestPushesWaitForUsers
		leader-lost-push-silent           internal/leader TestPushesWaitForUsers
		leader-block-stays-home           internal/leader TestPresenceAcrossShards
		leader-subscribes-once            internal/leader/status TestSubscriptionsAreRebuilt
	END
}

# simulated names the faults that a simulator must catch although they have a test of their own.
simulated() {
	echo cut-before-segment cut-past-log linked-again replay-skipped ack-before-write dir-sync-forgotten epoch-reused \
		option-in-apply disk-in-apply delete-before-commit number-out-of-order clock-jump-accepted replica-flags-override-log \
		split-foreign-applied shard-partition-not-recorded shard-invalidation-not-awaited shard-inherited-lease-ignored shard-lease-never-ends \
		shard-erasure-skips-silent split-missed-joins-anew
}

# faults prints all rows. A simulator must catch every fault that has no test of its own.
faults() {
	tests
	for name in $(simulated) $(names | grep -vxFf <(tests | awk '{print $1}')); do
		simulate "$name" 200
	done
}

# simulate FAULT SEEDS prints the row of the simulator that runs the fault's code.
simulate() {
	case $1 in
	replica-damaged-votes | split-missed-joins-anew) # few seeds meet them
		echo "$1 internal/test/clustersim TestCluster PARLEY_SEEDS=$(($2 * 10))" ;;
	clock-far-leads | clock-stamps-alone | clock-deletes-alone) echo "$1 internal/test/clustersim TestCluster PARLEY_SEEDS=$2" ;;
	clock-*) echo "$1 internal/test/sim TestClocks PARLEY_SEEDS=$2" ;;
	replica-* | split-* | shard-* | merge-hides-silent) echo "$1 internal/test/clustersim TestCluster PARLEY_SEEDS=$2" ;;
	*) echo "$1 internal/test/sim TestSimulator PARLEY_SEEDS=$2" ;;
	esac
}

names() { sed -n 's/^\t[A-Za-z]* *Name = "\([^"]*\)".*/\1/p' internal/base/mutant/*.go; }

# part keeps the share PART of PARTS. Rows with the same test stay together, since each test also runs without a fault.
part() {
	sort -s -b -k2,4 | awk -v part="${PART:-1}" -v parts="${PARTS:-1}" '{row[NR - 1] = $0}
		END {for (i = 0; i < NR; i++) if (int(i * parts / NR) + 1 == part) print row[i]}'
}

rows=$(faults | part)
if [ $# -gt 0 ]; then
	quick=
	[ "$1" != --quick ] || { quick=1; shift; }
	for name; do
		awk '{print $1}' <<<"$rows" | grep -xF -- "$name" >/dev/null || { echo "mutants: no fault is named $name" >&2; exit 1; }
	done
	rows=$(for name; do if [ -n "$quick" ]; then simulate "$name" 10; else grep "^$name " <<<"$rows"; fi; done)
fi

bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
for package in $(awk '{print $2}' <<<"$rows" | sort -u); do
	${GO:-go} test -c -vet=off -ldflags='-s -w' -tags mutants -o "$bin/${package//\//-}" "./$package"
done

# needed tells how many seeds the simulator needed to fail.
needed() {
	case $1 in
	TestSimulator | TestClocks | TestCluster) sed -n 's/.*seed \([0-9]*\): .*/\1/p' "$bin/said" | sort -n | head -1 ;;
	esac
}

# run FAULT PACKAGE TEST SETTING sets $outcome to passed, failed, skipped, killed or "timed out", and $took to the
# seconds. The test's output is in $bin/said.
run() {
	local begun=$EPOCHREALTIME status=0 limit=300 variables=("PARLEY_MUTANT=$1")
	[[ $4 != PARLEY_SEEDS=* ]] || limit=$((limit + 2 * ${4#*=}))
	[[ $4 != *=* ]] || variables+=("$4")
	limit=$(awk -v factor="${PARLEY_TIMEOUT_FACTOR:-1}" "BEGIN {print $limit * factor}")
	(cd "$2" && env "${variables[@]}" timeout "$limit" "$bin/${2//\//-}" -test.run "^$3\$" -test.v) >"$bin/said" 2>&1 || status=$?
	if [ $status -eq 124 ]; then
		outcome='timed out'
	elif [ $status -gt 124 ]; then
		outcome=killed
	elif [ $status -ne 0 ]; then
		outcome=failed
	elif grep -q -- "^--- PASS: $3 " "$bin/said"; then
		outcome=passed
	else
		outcome=skipped
	fi
	took=$(awk "BEGIN {printf \"%.1f\", $EPOCHREALTIME - $begun}")
}

failed=0
line() { printf '%-32s  %-48s  %5s  %s\n' "$@"; }
line fault 'caught by' seeds seconds
while read -r package test setting; do
	[ "$setting" = survives ] && continue
	run '' "$package" "$test" "$setting"
	if [ "$outcome" != passed ]; then
		tail -20 "$bin/said" >&2
		echo "mutants: without a fault, $package $test: $outcome" >&2
		failed=1
	fi
	line '(none)' "- $package $test" '' "$took"
done < <(awk '{print $2, $3, $4}' <<<"$rows" | sort -u)
while read -r fault package test setting; do
	run "$fault" "$package" "$test" "$setting"
	for _ in 2 3; do # where goroutines run freely, a run may miss what the next one meets
		[[ $setting != survives && $outcome == passed ]] || break
		run "$fault" "$package" "$test" "$setting"
	done
	if [[ $setting == survives && $outcome == passed ]]; then
		word='survived: '
	elif [[ $setting != survives && $outcome == failed ]] || [[ $setting == hangs && $outcome == 'timed out' ]]; then
		word=
	else
		[ "$outcome" = passed ] || tail -20 "$bin/said" >&2
		word="NOT ($outcome) "
		failed=1
	fi
	line "$fault" "$word$package $test" "$(needed "$test")" "$took"
done <<<"$rows"
exit $failed
