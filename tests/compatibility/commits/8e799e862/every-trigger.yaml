schema: raftsim.swarm-plan/1
tier: protocol
seed: 0
storm_s: 5.0
steps:
  - {step: 1, at_s: 0.045, crash: {server: subject, down_s: 0.0164, trigger: change_commit}}
  - {step: 2, at_s: 0.215, toggle_votes: {trigger: install, delay_s: 0.0109}}
  - {step: 3, at_s: 0.252, toggle_votes: {trigger: election, delay_s: 0.0183}}
  - {step: 4, at_s: 0.376, crash: {server: subject, down_s: 0.0167, trigger: transfer}}
  - {step: 5, at_s: 0.494, crash: {server: subject, down_s: 0.0022, trigger: change, delay_s: 0.0107}}
  - {step: 6, at_s: 0.504, crash: {server: subject, down_s: 0.0509, trigger: interrupted_install, delay_s: 0.0012}}
  - {step: 7, at_s: 0.511, crash: {server: subject, down_s: 0.0035, trigger: failed_transfer}}
  - {step: 8, at_s: 0.543, crash: {server: subject, down_s: 0.0022, trigger: self_removal, delay_s: 0.0073}}
  - {step: 9, at_s: 0.675, crash: {server: subject, down_s: 0.0141, trigger: truncation, delay_s: 0.0123}}
  - {step: 10, at_s: 0.699, crash: {server: subject, down_s: 0.0455, trigger: non_voter_vote, delay_s: 0.0127}}
  - {step: 11, at_s: 0.78, crash: {server: subject, down_s: 0.0002, trigger: joint, delay_s: 0.0075}}
  - {step: 12, at_s: 0.827, crash: {server: subject, down_s: 0.0587, trigger: joint_commit}}
  - {step: 13, at_s: 0.859, toggle_votes: {trigger: early_read, delay_s: 0.0073}}
  - {step: 14, at_s: 0.899, crash: {server: subject, down_s: 0.0021, trigger: narrowing}}
  - {step: 15, at_s: 0.952, toggle_votes: {trigger: joint_restart}}
  - {step: 16, at_s: 0.99, crash: {server: subject, down_s: 0.3138, trigger: second_sender}}
  - {step: 17, at_s: 1.289, crash: {server: subject, down_s: 0.0178, trigger: step_down, delay_s: 0.0033}}
  - {step: 18, at_s: 1.308, crash: {server: subject, down_s: 0.1, trigger: joint_snapshot}}
  - {step: 19, at_s: 1.31, crash: {server: subject, down_s: 0.3799, trigger: restart, delay_s: 0.0007}}
  - {step: 20, at_s: 1.373, crash: {server: subject, down_s: 0.0041, trigger: installed_change}}
  - {step: 21, at_s: 1.57, crash: {server: subject, down_s: 0.0785, trigger: lost_disk, delay_s: 0.0174}}
  - {step: 22, at_s: 1.588, crash: {server: subject, down_s: 0.5157, trigger: discarded_change, delay_s: 0.0167}}
  - {step: 23, at_s: 1.716, toggle_votes: {trigger: joint_election}}
  - {step: 24, at_s: 2.026, crash: {server: subject, down_s: 0.1625, trigger: inherited_change}}
  - {step: 25, at_s: 2.061, crash: {server: subject, down_s: 0.0001, trigger: chunk}}
  - {step: 26, at_s: 2.13, crash: {server: subject, down_s: 0.2872, trigger: short_term}}
  - {step: 27, at_s: 2.276, crash: {server: subject, down_s: 0.247, trigger: campaign}}
  - {step: 28, at_s: 2.291, crash: {server: subject, down_s: 0.0168, trigger: vote}}
  - {step: 29, at_s: 2.339, crash: {server: subject, down_s: 0.1243, trigger: snapshot, delay_s: 0.0011}}
  - {step: 30, at_s: 3.5, toggle_votes: {}}
  - {step: 31, at_s: 3.577, toggle_votes: {trigger: rollback}}
  - {step: 32, at_s: 4.0, regrow: {voters: 5}}
