<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** Builds forms in FreePBX's style. Every argument is text, unless its name ends in Html. */
class Html
{
    public static function text(string $text): string
    {
        return htmlspecialchars($text, ENT_QUOTES | ENT_SUBSTITUTE);
    }

    /**
     * @param array<string, string|bool> $attributes
     * @param ?string $contentHtml Null for an element without an end tag.
     */
    public static function tag(string $name, array $attributes = [], ?string $contentHtml = null): string
    {
        $html = "<$name";
        foreach ($attributes as $attribute => $value) {
            if ($value !== false) {
                $html .= $value === true ? " $attribute" : " $attribute=\"" . self::text($value) . '"';
            }
        }
        return $contentHtml === null ? "$html>" : "$html>$contentHtml</$name>";
    }

    public static function alert(string $level, string $text, string $moreHtml = ''): string
    {
        return self::tag('div', ['class' => "alert alert-$level tally-message"], self::text($text) . $moreHtml);
    }

    public static function hidden(string $name, string $value): string
    {
        return self::tag('input', ['type' => 'hidden', 'name' => $name, 'value' => $value]);
    }

    public static function input(string $name, string $value, array $attributes = []): string
    {
        $attributes += ['class' => 'form-control', 'id' => $name, 'name' => $name, 'value' => $value];
        return self::tag('input', $attributes);
    }

    /**
     * A field of the type `number` would drop or reinterpret the comma of 1,000.
     *
     * @param string $error Names the field, and gives an example.
     */
    public static function number(string $name, string $value, string $error, array $attributes = []): string
    {
        return self::input($name, $value, $attributes + [
            'inputmode' => 'numeric', 'pattern' => '\s*\d{0,9}\s*', 'data-invalid' => $error]);
    }

    public static function checkbox(string $name, string $value, bool $isChecked, string $label): string
    {
        $box = self::tag('input', ['type' => 'checkbox', 'name' => $name, 'value' => $value, 'checked' => $isChecked]);
        return self::tag('label', ['style' => 'display: block; font-weight: normal'], "$box " . self::text($label));
    }

    /** @param string[] $labels The options by value. A chosen value that is not among them is added. */
    public static function select(string $name, array $labels, string $chosen, array $more = []): string
    {
        $options = '';
        foreach ($labels + [$chosen => $chosen] as $value => $label) {
            $attributes = ['value' => "$value", 'selected' => "$value" === $chosen];
            $options .= self::tag('option', $attributes, self::text($label));
        }
        return self::tag('select', ['class' => 'form-control', 'id' => $name, 'name' => $name] + $more, $options);
    }

    /**
     * @param string[] $labels The options by value.
     * @param string[] $chosen
     */
    public static function checkboxes(string $name, array $labels, array $chosen): string
    {
        $html = '';
        foreach ($labels as $value => $label) {
            $html .= self::checkbox("{$name}[]", "$value", in_array("$value", $chosen, true), $label);
        }
        return self::tag('div', ['id' => $name], $html);
    }

    /**
     * FreePBX shows the help while the pointer is over the question mark.
     *
     * @param int $span How many of the row's 12 columns the label takes.
     */
    public static function field(string $name, string $label, string $controlHtml, string $help, int $span = 3): string
    {
        $labelHtml = self::tag('label', ['class' => 'control-label', 'for' => $name], self::text($label)) . ' '
            . self::tag('i', ['class' => 'fa fa-question-circle fpbx-help-icon', 'data-for' => $name], '');
        $helpHtml = self::tag(
            'span',
            ['id' => "$name-help", 'class' => 'help-block fpbx-help-block'],
            self::text($help)
        );
        return '<div class="element-container"><div class="row form-group">'
            . self::tag('div', ['class' => "col-md-$span"], $labelHtml)
            . self::tag('div', ['class' => 'col-md-' . (12 - $span)], $controlHtml) . '</div>'
            . "<div class=\"row\"><div class=\"col-md-12\">$helpHtml</div></div></div>";
    }

    public static function form(string $action, string $fieldsHtml, string $query = '', array $attributes = []): string
    {
        $attributes += ['name' => "tally-$action", 'method' => 'post', 'action' => "config.php?display=tally$query"];
        $hiddenHtml = self::hidden('action', $action) . self::hidden('form_id', bin2hex(random_bytes(8)));
        return self::tag('form', $attributes, $hiddenHtml . $fieldsHtml);
    }

    /** Returns the form on which FreePBX's action bar acts. Its button Delete submits the form `delete`. */
    public static function mainForm(string $action, string $fieldsHtml, string $query = ''): string
    {
        // The Enter key needs a submit button inside the form.
        return self::form($action, $fieldsHtml . self::tag('button', ['hidden' => true], ''), $query, [
            // After a refusal, the fields' initial values are the unsaved ones.
            'onreset' => "location.replace(this.getAttribute('action'))",
            'class' => 'fpbx-submit', 'data-fpbx-delete' => "javascript:document.forms['tally-delete'].submit()"]);
    }
}
