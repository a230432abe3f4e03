# A restart stops only our process, but the command `maintenance` plans for the whole machine, with the miner software and
# the full node on it. So these tasks ask the first node's control API about the node alone, as `stop --drain` does.
# They handle that node's token, which must not reach the output.
- name: Ask the first node for a safe interval
  delegate_to: "{{ poster_first }}"
  vars:
    fleet_api: "{{ fleet_control.stdout | from_json }}"
    fleet_minutes: "{{ poster_down_minutes | default(5) }}"
    fleet_question: "{{ fleet_api.url }}/maintenance?{{ {'node': fleet_name, 'minutes': fleet_minutes} | urlencode }}"
  block:
    - name: Read the address of the control API
      ansible.builtin.command: >-
        runuser -u {{ hostvars[poster_first].fleet_user | quote }} --
        cat {{ hostvars[poster_first].fleet_home | quote }}/control.json
      register: fleet_control
      changed_when: false
      no_log: true

    # `restart` says that the miner software keeps reading the node's disks. `onlyNode` leaves that open.
    - name: Wait until no deadline needs the node
      ansible.builtin.uri:
        url: "{{ fleet_question }}&{{ 'restart' if fleet_is_not_called | bool else 'onlyNode' }}=1"
        headers:
          Authorization: Bearer {{ fleet_api.token }}
        use_proxy: false
      register: fleet_gap
      failed_when: fleet_gap.json.interval.startInMs | default(1) != 0
      # Waiting does not help if a request can need the node at any time.
      until: fleet_gap is success or fleet_gap.json.attached | default([]) != []
      retries: "{{ poster_wait_minutes | default(60) | int * 6 + 1 }}"
      delay: 10
      no_log: true
  rescue:
    - name: Stop without a safe interval
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} was not restarted. `poster-node maintenance {{ fleet_name }} --minutes {{ fleet_minutes }}`
          shows why. Lower poster_down_minutes, or accept the risk with `poster_force: true`, for this host or its inventory group.
