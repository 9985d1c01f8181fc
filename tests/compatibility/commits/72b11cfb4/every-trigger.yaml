schema: raftsim.swarm-plan/1
tier: protocol
seed: 0
storm_s: 5.0
steps:
  - {step: 1, at_s: 0.045, crash: {server: subject, down_s: 0.0164, trigger: change_commit}}
  - {step: 2, at_s: 0.215, toggle_votes: {trigger: install, delay_s: 0.0109}}
  - {step: 3, at_s: 0.252, toggle_votes: {trigger: election, delay_s: 0.0183}}
  - {step: 4, at_s: 0.262, toggle_votes: {trigger: short_term}}
  - {step: 5, at_s: 0.316, toggle_votes: {trigger: self_removal, delay_s: 0.0153}}
  - {step: 6, at_s: 0.376, crash: {server: subject, down_s: 0.0167, trigger: transfer}}
  - {step: 7, at_s: 0.511, crash: {server: subject, down_s: 0.0035, trigger: failed_transfer}}
  - {step: 8, at_s: 0.665, crash: {server: subject, down_s: 0.0067, trigger: snapshot}}
  - {step: 9, at_s: 0.675, crash: {server: subject, down_s: 0.0141, trigger: truncation, delay_s: 0.0123}}
  - {step: 10, at_s: 0.78, crash: {server: subject, down_s: 0.0002, trigger: joint, delay_s: 0.0075}}
  - {step: 11, at_s: 0.859, toggle_votes: {trigger: early_read, delay_s: 0.0073}}
  - {step: 12, at_s: 0.899, crash: {server: subject, down_s: 0.0021, trigger: narrowing}}
  - {step: 13, at_s: 0.952, toggle_votes: {trigger: joint_restart}}
  - {step: 14, at_s: 0.985, toggle_votes: {trigger: non_voter_vote, delay_s: 0.0091}}
  - {step: 15, at_s: 0.99, crash: {server: subject, down_s: 0.3138, trigger: second_sender}}
  - {step: 16, at_s: 1.086, crash: {server: subject, down_s: 0.2932, trigger: step_down}}
  - {step: 17, at_s: 1.31, crash: {server: subject, down_s: 0.3799, trigger: restart, delay_s: 0.0007}}
  - {step: 18, at_s: 1.373, crash: {server: subject, down_s: 0.0041, trigger: installed_change}}
  - {step: 19, at_s: 1.57, crash: {server: subject, down_s: 0.0785, trigger: lost_disk, delay_s: 0.0174}}
  - {step: 20, at_s: 1.588, crash: {server: subject, down_s: 0.5157, trigger: discarded_change, delay_s: 0.0167}}
  - {step: 21, at_s: 1.716, toggle_votes: {trigger: joint_election}}
  - {step: 22, at_s: 1.738, crash: {server: subject, down_s: 0.0885, trigger: interrupted_install}}
  - {step: 23, at_s: 2.026, crash: {server: subject, down_s: 0.1625, trigger: inherited_change}}
  - {step: 24, at_s: 2.064, crash: {server: subject, down_s: 0.5721, trigger: joint_commit, delay_s: 0.0071}}
  - {step: 25, at_s: 2.11, crash: {server: subject, trigger: change, delay_s: 0.0026}}
  - {step: 26, at_s: 2.223, crash: {server: subject, down_s: 0.0017, trigger: chunk}}
  - {step: 27, at_s: 2.225, toggle_votes: {trigger: joint_snapshot, delay_s: 0.0005}}
  - {step: 28, at_s: 2.276, crash: {server: subject, down_s: 0.247, trigger: campaign}}
  - {step: 29, at_s: 2.291, crash: {server: subject, down_s: 0.0168, trigger: vote}}
  - {step: 30, at_s: 3.5, toggle_votes: {}}
  - {step: 31, at_s: 3.577, toggle_votes: {trigger: rollback}}
  - {step: 32, at_s: 4.0, regrow: {voters: 5}}
