# Compares a restarted node with the baseline that restart.yaml has saved. The file is deleted only when the node passes,
# so a repeated run checks the node again instead of skipping it.
- name: Read the baseline
  ansible.builtin.command: cat {{ fleet_baseline_file }}
  register: fleet_baseline
  changed_when: false

- name: Compare with the baseline
  vars:
    fleet_old_alarms: "{{ (fleet_baseline.stdout | from_json).alarms }}"
  block:
    # `doctor` also makes the node repeat its own checks, so their alarms are raised before the next task looks.
    - name: Wait until doctor finds no new failure
      ansible.builtin.command: "{{ fleet_cli | format('doctor') }}"
      register: fleet_doctor
      failed_when: >-
        fleet_doctor.stdout is not search('"checks"') or
        fleet_failed_checks is not subset((fleet_baseline.stdout | from_json).checks)
      until: fleet_doctor is success
      retries: "{{ fleet_check_retries }}"
      delay: 10
      changed_when: false

    - name: Wait until the mesh has no new critical alarm
      ansible.builtin.command: "{{ fleet_cli | format('alerts') }}"
      register: fleet_alerts
      failed_when: fleet_alerts.rc != 0 or fleet_critical is not subset(fleet_old_alarms)
      until: fleet_alerts is success
      retries: "{{ fleet_check_retries }}"
      delay: 10
      changed_when: false
  rescue:
    - name: Stop at the new problem
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} has a failed check or a critical alarm that it did not have before its restart.
          Run `poster-node doctor` on it, fix the cause and repeat this command.
          To accept the problem instead, delete {{ fleet_baseline_file }} on that machine.

- name: Mark the node as checked
  ansible.builtin.file:
    path: "{{ fleet_baseline_file }}"
    state: absent
