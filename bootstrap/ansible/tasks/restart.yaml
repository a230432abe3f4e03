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
      failed_when: fleet_gap.rc != 0 or (fleet_gap.stdout | from_json).interval.startInMs | default(1) != 0
      # Waiting does not help if a request can need the node at any time.
      until: fleet_gap is success or (fleet_gap.rc == 0 and (fleet_gap.stdout | from_json).attached != [])
      retries: "{{ poster_wait_minutes | default(60) | int * 6 + 1 }}"
      delay: 10
      changed_when: false
  rescue:
    - name: Stop without a safe interval
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} was not restarted. `poster-node maintenance {{ fleet_name }} --minutes {{ poster_down_minutes | default(5) }}`
          shows why. Lower poster_down_minutes, or accept the risk with `poster_force: true`, for this host or its inventory group.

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
