package mutant

// Faults in how far clocks are trusted. The numbers are the rules of docs/internals/decisions/0045-clocks.md.
const (
	ClockFarLeads     Name = "clock-far-leads"     // 1: a node whose clock is far from the majority keeps leading
	ClockStampsAlone  Name = "clock-stamps-alone"  // 2: a leader takes timestamps from its own clock, whatever the majority says
	ClockDeletesAlone Name = "clock-deletes-alone" // 3: without a majority of clocks, a leader deletes by its own
	ClockJumpAccepted Name = "clock-jump-accepted" // 4: deletion follows a jump at once

	ClockRestartAcceptsJump Name = "clock-restart-accepts-jump" // 4: a node that restarts during a jump of the majority follows it
	ClockPauseIsAJump       Name = "clock-pause-is-a-jump"      // 4: a node holds a jump that the majority has not seen

	ClockCursorSurvivesRewind Name = "clock-cursor-survives-rewind" // 5: a sync cursor from the future stays valid after a repair
	ClockRewindSkipsRows      Name = "clock-rewind-skips-rows"      // 5: a repair leaves the conversations' times in the future
	ClockRewindSkipsExpiry    Name = "clock-rewind-skips-expiry"    // 5: after a repair, messages still expire by their timestamps
)
