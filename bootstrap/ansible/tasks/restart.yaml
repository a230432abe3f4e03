# An old fault must not block an upgrade.
- name: Record what doctor finds before the restart
  ansible.builtin.command: "{{ fleet_cli | format('doctor') }}"
  register: fleet_before
  failed_when: fleet_before.stdout is not search('"checks"')
  changed_when: false

- name: Ask maintenance
  when: not poster_force | default(false) | bool
  block:
    - name: Wait until no deadline needs the node
      ansible.builtin.command: >-
        {{ fleet_first_cli | format('maintenance') }} {{ fleet_name | quote }} --minutes {{ poster_down_minutes | default(5) }}
      delegate_to: "{{ poster_first }}"
      register: fleet_gap
      until: fleet_gap.rc == 0 and (fleet_gap.stdout | from_json).interval.startInMs | default(1) == 0
      retries: "{{ poster_wait_minutes | default(60) | int * 6 + 1 }}"
      delay: 10
      changed_when: false
  rescue:
    - name: Stop without a safe interval
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} was not restarted. `poster-node maintenance {{ fleet_name }} --minutes {{ poster_down_minutes | default(5) }}`
          shows why. To accept the risk, add `--limit {{ inventory_hostname }} -e poster_force=true`.

- name: Restart
  ansible.builtin.import_tasks: start.yaml
