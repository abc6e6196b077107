<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Asks on an extension's page whether a changed display name is the same person's, and tells the node. */
class NameChange
{
    private const FIELD = 'tally_person';
    /** An extension's page has wider labels than FreePBX's other pages. */
    private const LABEL_COLUMNS = 4;
    /**
     * Moves the question below FreePBX's field Display Name, and shows it while that differs. For a new user, it clears
     * the tab's lock and minutes, which the administrator can then set again.
     */
    private const SCRIPT = <<<'JS'
        addEventListener("DOMContentLoaded", () => {
            const answer = document.getElementById("tally_person"), row = answer.closest(".element-container");
            const {name, tally_minutes: minutes, tally_locked: locked} = answer.form.elements;
            const shown = [minutes.value, locked.value];
            const update = () => row.hidden = answer.disabled = name.value.trim() === name.defaultValue.trim();
            let isCleared = false;
            const clear = () => {
                if (isCleared !== (!answer.disabled && answer.value === "new"))
                    [minutes.value, locked.value] = (isCleared = !isCleared) ? ["", "no"] : shown;
            };

            (name.closest(".element-container") || name).after(row);
            for (const type of ["input", "reset"])
                answer.form.addEventListener(type, () => setTimeout(() => [update(), clear()]));
            update();
        });
        JS;

    private Pbx $pbx;
    private Labels $labels;

    public function __construct(Pbx $pbx)
    {
        $this->pbx = $pbx;
        $this->labels = new Labels($pbx);
    }

    /** Returns nothing if the node has no user of the phone, or the token may not change it. */
    public function renderQuestion(Phone $phone): string
    {
        if (!Installation::hasConsole() || !$phone->state()['listed']) {
            return '';
        }
        $select = Html::select(
            self::FIELD,
            ['' => 'Choose one', 'same' => 'Yes: correct the name on earlier bills too',
             'new' => 'No: a new user starts without used minutes, lock or allowance'],
            '',
            ['required' => true, 'disabled' => true, 'data-invalid' => 'Choose whether this is the same person.']
        );
        $help = "For a new user, the former one's calls stay on their own row of the bill. This takes effect at once.";
        return Html::field(self::FIELD, 'Tally: Same Person?', $select, $help, self::LABEL_COLUMNS)
            . Html::tag('script', [], self::SCRIPT);
    }

    public static function isNewUser(string $oldName): bool
    {
        return Request::text(self::FIELD) === 'new' && self::postedName() !== $oldName;
    }

    /** @param string $key The form's idempotency key. */
    public function handOver(Phone $phone, string $key, int $stay): void
    {
        $label = $this->labels->labelFor(self::postedName());
        try {
            $phone->remove($key, ['n' => $stay, 'label' => $label]);
        } catch (Refusal $refusal) {
            throw new Failure("{$refusal->getMessage()} Then click Remove on its page in the console, and enter the "
                . 'new name. Its lock and its minutes have not changed.');
        }
        $this->labels->adopt($phone, $label);
        Messages::add('success', "$phone->name is handed over to " . self::postedName() . '.');
    }

    /** Corrects the label if the user has chosen that. A label other than the former display name stays. */
    public function correct(Phone $phone, string $oldName): void
    {
        [$old, $new] = [Labels::shorten($oldName), Labels::shorten(self::postedName())];
        if (Request::text(self::FIELD) !== 'same' || $new === $old) {
            return;
        }
        $label = $phone->state()['label'] ?? '';
        if ($label === '' || $label === $new) {
            return;
        }
        if ($label === $old) {
            $correction = ['label' => $new, 'former_label' => $old];
            $this->pbx->node->request('POST', 'phone/label/correct', ['phone' => $phone->name], $correction);
            $this->labels->adopt($phone, $new);
            Messages::add('success', "The bills of $phone->name now name $new instead of $old.");
        } else {
            Messages::add('warning', "The bills of $phone->name keep the label $label, because it differs from the "
                . 'former display name. To correct it, click Edit label on its page in the console.');
        }
    }

    private static function postedName(): string
    {
        return Text::decode(Request::text('name'));
    }
}
