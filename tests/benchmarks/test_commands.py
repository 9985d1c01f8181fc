"""Measuring a command leaves none of its processes behind."""

import subprocess

from benchmarks.commands import measure_interleaved
from raftsim.agent.process import ProcessId


def test_helper_that_outlives_the_command_is_not_left_paused():
    helpers = []

    class Shell:
        def start(self, command):
            process = subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True)
            with process.stdout:
                helpers.append(ProcessId.of(int(process.stdout.readline())))
            return process

    measure_interleaved([Shell()], ["sh", "-c", "sleep 600 & echo $!"], 1e-6)
    assert helpers
    assert all(helper.wait(30) for helper in helpers)
