# This can take minutes, so it comes before the safe interval.
- name: Record what doctor finds before the restart
  ansible.builtin.command: "{{ fleet_cli | format('doctor') }}"
  register: fleet_doctor
  failed_when: fleet_doctor.stdout is not search('"checks"')
  changed_when: false

- name: Read the modes and the adapters of the mesh
  ansible.builtin.command: "{{ fleet_first_cli | format('status') }}"
  delegate_to: "{{ poster_first }}"
  register: fleet_status
  failed_when: fleet_status.stdout is not search('"modes"')
  changed_when: false

# The other settings must not reach the output.
- name: Ask whether the miner software reads sectors through the node # noqa: risky-shell-pipe
  ansible.builtin.shell: "{{ fleet_cli | format('config show') }} | grep -q remote_vanilla.listen"
  register: fleet_remote_vanilla
  failed_when: fleet_remote_vanilla.rc > 1
  changed_when: false

# No proof needs our process if the mesh sends nothing and the miner software does not call it.
# The playbook decides this itself, because the node that it asks still runs the old release.
- name: Wait for a safe interval, unless the node only watches
  vars:
    # The miners for which the mesh sends, by number as in the roster.
    fleet_sending: >-
      {{ (fleet_status.stdout | from_json).modes | rejectattr('mode', 'in', ['watch', 'shadow']) |
      map(attribute='miner') | map('regex_replace', '^[ft]0', '') | map('int') | list }}
    fleet_is_not_called: "{{ (fleet_status.stdout | from_json).adapters == [] and fleet_remote_vanilla.rc == 1 }}"
    # A member without a list of miners serves them all.
    fleet_only_watches: >-
      {{ fleet_member.miners | default(fleet_sending, true) | intersect(fleet_sending) | length == 0
      and fleet_is_not_called | bool }}
  when: not (poster_force | default(false) | bool or fleet_only_watches | bool)
  ansible.builtin.import_tasks: wait.yaml

# An alarm can appear minutes after the restart that caused it, when that node has already passed its check.
- name: Look for alarms that began during this run
  block:
    - name: Check that the first node has no new critical alarm
      ansible.builtin.command: "{{ fleet_first_cli | format('alerts') }}"
      delegate_to: "{{ poster_first }}"
      register: fleet_alerts
      failed_when: fleet_alerts.rc != 0 or fleet_critical is not subset(fleet_critical_at_start)
      changed_when: false
  rescue:
    - name: Stop at the new alarm
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} was not restarted, because a critical alarm began during this run. `poster-node alerts` shows it.
          Fix it before you repeat this command, which would count it as an old fault.

- name: Record the node's alarms before the restart
  ansible.builtin.command: "{{ fleet_cli | format('alerts') }}"
  register: fleet_alerts
  changed_when: false

# A node that has not passed since an earlier restart keeps that baseline. Its new faults would otherwise count as old.
- name: Save the baseline, so that an old fault does not block the upgrade
  ansible.builtin.copy:
    dest: "{{ fleet_baseline_file }}"
    content: "{{ {'checks': fleet_failed_checks, 'alarms': fleet_critical + fleet_critical_at_start} | to_json }}"
    mode: "0644"
    force: false
  register: fleet_baseline_saved

- name: Find the previous program
  ansible.builtin.command: readlink -f /usr/local/bin/poster-node
  register: fleet_previous
  changed_when: false

# The next deadline may be minutes away, and a repeated run needs the first node.
- name: Restart, or go back
  block:
    - name: Restart
      ansible.builtin.import_tasks: start.yaml
  rescue:
    - name: Start the previous program
      ansible.builtin.shell: |
        set -e
        ln -sf {{ fleet_previous.stdout | quote }} /usr/local/bin/poster-node
        /usr/local/bin/poster-node service --install --home {{ fleet_home | quote }}
        systemctl start poster-node
      changed_when: true

    - name: Stop at the failed restart
      ansible.builtin.fail:
        msg: "{{ fleet_name }} runs its previous program. See the error above, and `journalctl -u poster-node` on the machine."
